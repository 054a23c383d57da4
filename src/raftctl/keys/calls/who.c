#include "who.h"

#include <unistd.h>
#include "../../../base/text.h"

struct past_stamp who_of_event(const struct wire_event *e)
{
	return (struct past_stamp){.author = e->author,
	                           .has_uid = e->has_uid,
	                           .uid = e->uid,
	                           .program = e->program,
	                           .user = e->user};
}

void who_put_on_terminal(struct buf *b, const char *prefix, const struct past_stamp *who)
{
	SCOPED(buf_free) struct buf text = {0};

	past_put_source(&text, who);
	if (text.len > 0 && isatty(STDOUT_FILENO)) {
		buf_printf(b, "%s", prefix);
		text_put_escaped(b, (const char *)text.data, text.len);
	}
}

static void set_if_known(json_t *o, const char *field, struct fs_str name)
{
	if (name.len > 0)
		ctl_json_set_bytes(o, field, name.p, name.len);
}

void who_set_json(json_t *o, const struct past_stamp *who)
{
	set_if_known(o, "author", who->author);
	if (who->has_uid)
		(void)json_object_set_new(o, "uid", json_integer(who->uid));
	set_if_known(o, "user", who->user);
	set_if_known(o, "program", who->program);
}
