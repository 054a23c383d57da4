/* Sends a fuzzer's messages to a running node, to find crashes and wrong answers to other
 * clients. */
#include "node_any.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>
#include "../../src/base/check.h"
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "../../src/config/config.h"
#include "../../src/node/node.h"
#include "../../src/node/node_priv.h"
#include "../../src/raft/conf.h"
#include "../../src/wire/codec.h"
#include "../../src/wire/frame.h"
#include "any_op.h"

#define PATIENCE_MS   8000u
#define INPUTS_A_NODE 2000u
/* number of files that are created first, so that the inode numbers of any_op() exist */
#define FIRST_INODES     31u
#define RECOVERY_MS      150u
#define LONG_BYTES       (3u << 20)
#define UNSENT_BYTES_MAX (200u << 20) /* with more, the hostile client connects again */
#define LIAR             2u           /* the node id that the hostile client claims to have */

/* A raw connection to the node. It never blocks, because the node runs in the same thread. */
struct peer {
	int fd; /* -1: none */
	bool welcome;
	struct buf out, in;
	size_t sent;
};

static struct {
	uv_loop_t loop;
	uv_timer_t wake; /* expires every millisecond, so that the event loop never waits longer */
	struct node *node;
	char dir[64];
	bool stopped;
	/* The hostile client claims to be a node. Then it is no error if the real node fails. */
	bool lied_to;
	bool failed; /* the real node has reported a fatal error */
	unsigned inputs;
	struct buf reply_data;

	struct peer good, odd;
	uint64_t session, seq, next_id, answered;
	uint64_t written; /* the latest number that the client `good` has written to its key */
	struct any_known known;
	uint8_t *long_bytes;
} t;

/* ---- connections ---- */

static void hang_up(struct peer *p)
{
	if (p->fd >= 0)
		(void)close(p->fd);
	p->fd = -1;
	p->sent = 0;
	p->welcome = false;
	buf_clear(&p->out);
	buf_clear(&p->in);
}

static void dial(struct peer *p)
{
	struct sockaddr_in to = {.sin_family = AF_INET,
	                         .sin_port = htons(node_port(t.node)),
	                         .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct wire_hello h = {.cluster = "local",
	                       .version_min = WIRE_VERSION_MIN,
	                       .version_max = WIRE_VERSION_MAX};

	if (p == &t.odd && t.lied_to) {
		h.node_id = LIAR;
		h.to_node = h.incarnation = 1;
		(void)snprintf(h.address, sizeof(h.address), "127.0.0.1:1");
	}
	hang_up(p);
	p->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	rfs_check(p->fd >= 0 && connect(p->fd, (const struct sockaddr *)&to, sizeof(to)) == 0);
	rfs_check(fcntl(p->fd, F_SETFL, O_NONBLOCK) == 0);
	wire_put(&p->out, FRAME_HELLO, &h);
}

/* Send and receive as much as possible without waiting. Returns false if the node has closed the
 * connection. */
static bool exchange(struct peer *p)
{
	ssize_t n = 0;

	while (p->sent < p->out.len &&
	       (n = send(p->fd, p->out.data + p->sent, p->out.len - p->sent, MSG_NOSIGNAL)) > 0)
		p->sent += (size_t)n;
	if (n < 0 && errno != EAGAIN)
		return false;
	if (p->sent == p->out.len) {
		p->sent = 0;
		buf_clear(&p->out);
	}
	while ((n = recv(p->fd, buf_reserve(&p->in, 65536), 65536, 0)) > 0)
		p->in.len += (size_t)n;
	return n < 0 && errno == EAGAIN;
}

static void drop_front(struct buf *b, size_t n)
{
	memmove(b->data, b->data + n, b->len - n);
	b->len -= n;
}

/* Find the next reply in the received data, and skip other frames. Returns false if there is
 * none. */
static bool next_reply(struct peer *p, struct wire_reply *r)
{
	struct rfs_err err = {0};
	struct frame f;
	size_t used;

	while (frame_parse(p->in.data, p->in.len, &f, &used, &err) > 0) {
		bool found = f.type == FRAME_REPLY;

		if (found) {
			struct wire_reply *got = wire_get(&f, &err);

			rfs_check(got != NULL);
			*r = *got;
			free(got);
			buf_clear(&t.reply_data);
			buf_put(&t.reply_data, r->result.data, r->result.data_len);
			r->result.data = r->result.data_len > 0 ? t.reply_data.data : NULL;
		}
		drop_front(&p->in, used);
		if (found)
			return true;
	}
	rfs_check(err.code == 0);
	return false;
}

/* ---- the good client ---- */

static void turn(void)
{
	(void)uv_run(&t.loop, UV_RUN_ONCE);
}

static void ask(struct fs_op op, uint64_t session)
{
	struct wire_request r = {.id = ++t.next_id, .session = session, .op = op};

	if (session != 0)
		r.seq = r.lowest = ++t.seq;
	wire_put(&t.good.out, FRAME_REQUEST, &r);
}

/* Wait for the next reply. It must belong to the oldest unanswered request. It is too late after
 * PATIENCE_MS milliseconds, but not before the event loop has run PATIENCE_MS times: perhaps this
 * process got no processor time. */
static struct fs_result wait_for_reply(void)
{
	uint64_t end = clock_mono_ms() + PATIENCE_MS;
	unsigned turns = 0;
	struct wire_reply r;

	for (;;) {
		if (t.odd.fd >= 0 && !exchange(&t.odd))
			hang_up(&t.odd);
		rfs_check(exchange(&t.good));
		if (next_reply(&t.good, &r))
			break;
		turn();
		rfs_check(++turns < PATIENCE_MS || clock_mono_ms() < end);
	}
	rfs_check(r.id == ++t.answered);
	return r.result;
}

static struct fs_result call(struct fs_op op, uint64_t session)
{
	ask(op, session);
	return wait_for_reply();
}

static void ask_to_write(void)
{
	for (unsigned i = 0; i < 2; i++) {
		t.written++;
		ask((struct fs_op){.kind = FS_OP_PUT,
		                   .put = {.path = FS_STR("good"),
		                           .data = &t.written,
		                           .data_len = sizeof(t.written)}},
		    t.session);
	}
}

static void check_written(void)
{
	struct fs_result res;

	for (unsigned i = 0; i < 2; i++) {
		res = wait_for_reply();
		if (res.err != 0)
			rfs_die("the good client's write: %s", rfs_strerror(res.err));
	}
	res = call((struct fs_op){.kind = FS_OP_GET, .path = FS_STR("good")}, 0);
	rfs_check(res.err == 0 && res.data_len == sizeof(t.written) &&
	          memcmp(res.data, &t.written, sizeof(t.written)) == 0);
}

/* Whether the node executes a change within RECOVERY_MS after it has received false messages. */
static bool still_serves(void)
{
	uint64_t end = clock_mono_ms() + RECOVERY_MS;
	struct wire_reply r = {.result.err = RFS_ENOTLEADER};

	while (r.result.err != 0) {
		ask((struct fs_op){.kind = FS_OP_PUT,
		                   .put = {.path = FS_STR("good"),
		                           .data = &t.written,
		                           .data_len = sizeof(t.written)}},
		    t.session);
		do {
			if (t.failed || clock_mono_ms() > end || !exchange(&t.good))
				return false;
			turn();
		} while (!next_reply(&t.good, &r));
		t.answered = r.id;
	}
	return true;
}

/* ---- the node ---- */

static void on_fatal(void *ctx, const struct rfs_err *err)
{
	(void)ctx;
	if (!t.lied_to)
		rfs_die("the node cannot go on: %s", err->msg);
	t.failed = true;
}

static void on_stopped(void *ctx)
{
	(void)ctx;
	t.stopped = true;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
	(void)st;
	(void)flag;
	(void)ftw;
	return remove(path);
}

static void on_wake(uv_timer_t *w)
{
	(void)w;
}

/* Open a session. The node refuses this until it has been elected leader, so try again. */
static uint64_t open_session(void)
{
	struct fs_result res;

	do {
		res = call((struct fs_op){.kind = FS_OP_SESSION_OPEN, .timeout_ms = 600000}, 0);
	} while (res.err == RFS_ENOTLEADER || res.err == RFS_EBUSYLIMIT);
	rfs_check(res.err == 0);
	return res.value;
}

/* Create files and sessions that the hostile client can use. The files get low inode numbers. */
static void furnish(void)
{
	static const char *const paths[] = {"a/a", "a/b", "b/a", "b/c/d", "c", "d/a"};
	struct fs_result res;
	char name[16];

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		rfs_check(call((struct fs_op){.kind = FS_OP_PUT,
		                              .put = {.path = fs_str_of(paths[i])}},
		               t.session)
		                  .err == 0);
	for (unsigned i = 0; i < FIRST_INODES; i++) {
		(void)snprintf(name, sizeof(name), "e/%u", i);
		rfs_check(call((struct fs_op){.kind = FS_OP_PUT, .put = {.path = fs_str_of(name)}},
		               t.session)
		                  .err == 0);
	}
	for (size_t i = 0; i < 5; i++) {
		res = call((struct fs_op){.kind = FS_OP_RESOLVE, .path = {&"abcde"[i], 1}}, 0);
		any_note_result(&t.known, FS_OP_RESOLVE, &res);
	}
	for (size_t i = 0; i < ANY_SESSIONS; i++) {
		res.value = open_session();
		t.known.clients[i] = (struct any_client){.session = res.value};
	}
	ask_to_write();
	check_written();
}

static void begin(void)
{
	struct node_opts opts = {.id = 1, .on_fatal = on_fatal};
	static struct config cfg;
	static bool registered;
	struct rfs_err err = {0};

	log_set_level(getenv("NODE_TRACE") != NULL ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	(void)snprintf(t.dir, sizeof(t.dir), "%s/raftfs-node-XXXXXX",
	               access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	rfs_check(mkdtemp(t.dir) != NULL && uv_loop_init(&t.loop) == 0);
	config_single(&cfg, t.dir, 0);
	cfg.election_min_ms = 20;
	cfg.election_max_ms = 40;
	cfg.heartbeat_ms = 5;
	opts.config = &cfg;
	if (node_start(&t.node, &t.loop, &opts, &err) != 0)
		rfs_die("node_start: %s", err.msg);
	/* Register this exit function after that of RocksDB. So it runs first, and stops the node
	 * before RocksDB ends. */
	if (!registered)
		registered = atexit(node_any_end) == 0;
	rfs_check(uv_timer_init(&t.loop, &t.wake) == 0 &&
	          uv_timer_start(&t.wake, on_wake, 1, 1) == 0);
	t.next_id = t.answered = t.seq = 0;
	t.failed = false;
	t.odd.fd = t.good.fd = -1;
	dial(&t.good);
	t.session = open_session();
	furnish();
}

void node_any_end(void)
{
	if (t.node == NULL)
		return;
	hang_up(&t.good);
	hang_up(&t.odd);
	t.stopped = false;
	node_stop(t.node, on_stopped, NULL);
	while (!t.stopped)
		turn();
	t.node = NULL;
	uv_close((uv_handle_t *)&t.wake, NULL);
	while (uv_run(&t.loop, UV_RUN_DEFAULT) != 0)
		;
	rfs_check(uv_loop_close(&t.loop) == 0);
	buf_free(&t.reply_data);
	buf_free(&t.known.data);
	t.known = (struct any_known){0};
	(void)nftw(t.dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* ---- the hostile client ---- */

static void put_any_request(struct any_input *in, bool read)
{
	const enum fs_op_kind kind = any_kind(in, !read);
	struct wire_request r = {.id = kind};

	any_seq(&t.known, in, &r.session, &r.seq, &r.lowest);
	r.op = any_op(&t.known, kind, in);
	r.local = read && (any_byte(in) & 1) != 0;
	if (kind == FS_OP_SESSION_OPEN)
		r.session = r.seq = 0;
	if (kind == FS_OP_SESSION_CLOSE)
		any_forget_session(&t.known, r.session);
	wire_put(&t.odd.out, FRAME_REQUEST, &r);
}

static void put_long_request(struct any_input *in)
{
	static const uint32_t lengths[] = {FS_PATH_BYTES_MAX + 1, 1u << 20,        (1u << 20) + 1,
	                                   (2u << 20) - 20,       (2u << 20) + 20, 3u << 20};
	uint32_t which = any_byte(in), len = lengths[any_byte(in) % 6];
	struct wire_request r = {.id = 1};

	if (t.long_bytes == NULL) {
		t.long_bytes = malloc(LONG_BYTES);
		rfs_check(t.long_bytes != NULL);
		memset(t.long_bytes, 'n', LONG_BYTES);
	}
	any_seq(&t.known, in, &r.session, &r.seq, &r.lowest);
	r.op = any_op(&t.known, (enum fs_op_kind)any_byte(in), in);
	if ((which & 1) != 0)
		any_set_name(&r.op, (struct fs_str){(const char *)t.long_bytes, len});
	if ((which & 2) != 0)
		r.op.entry.new_name = (struct fs_str){(const char *)t.long_bytes, len};
	if ((which & 3) == 0 || (which & 4) != 0)
		any_set_data(&r.op, t.long_bytes, len);
	wire_put(&t.odd.out, FRAME_REQUEST, &r);
}

/* Send an arbitrary request of an administrator. The addresses in it are not valid, or lead to
 * unused ports on this host, so that the node never connects to another machine. */
static void put_any_admin(struct any_input *in)
{
	static const char *const addresses[] = {"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "",
	                                        "x",           ":",           "127.0.0.1:0"};
	struct wire_admin a = {
	        .id = any_byte(in),
	        .kind = (enum wire_admin_kind)(any_byte(in) % 7),
	        .member = any_number(in),
	        .learner = any_byte(in) & 1,
	        .period_ms = any_number(in),
	};

	(void)snprintf(a.address, sizeof(a.address), "%s", addresses[any_byte(in) % 7]);
	wire_put(&t.odd.out, FRAME_ADMIN, &a);
}

static void put_any_watch(struct any_input *in)
{
	struct wire_watch w = {
	        .id = any_byte(in) % 4,
	        .from_index = any_number(in),
	        .from_sub = any_byte(in),
	        .recent = any_byte(in),
	        .stop = any_byte(in) & 1,
	        .prefix = {(const char *)in->p, (uint32_t)in->left},
	};

	wire_put(&t.odd.out, FRAME_WATCH, &w);
}

static void put_any_backup(struct any_input *in)
{
	struct wire_backup b = {.id = any_byte(in) % 4,
	                        .next = any_number(in) & any_number(in),
	                        .min_index = any_number(in) & any_number(in),
	                        .stop = any_byte(in) & 1};

	wire_put(&t.odd.out, FRAME_BACKUP, &b);
}

/* Send a valid frame with an arbitrary payload. */
static void put_any_frame(struct any_input *in)
{
	uint32_t type = any_byte(in) % 24;
	size_t start = frame_begin(&t.odd.out);

	buf_put(&t.odd.out, in->p, in->left);
	frame_end(&t.odd.out, start, (enum frame_type)type);
}

/* Choose a log position: mostly one near the end of the node's log, with the right term or a wrong
 * one. */
static struct raft_pos any_pos(struct any_input *in, const struct raft_status *st)
{
	uint32_t back = any_byte(in), term = any_byte(in);
	struct raft_pos pos = {.index = any_number(in)};

	if (back < 224)
		pos.index = st->last.index + 4 > back % 32 ? st->last.index + 4 - back % 32 : 0;
	pos.term = st->term - term % 4 / 2;
	if (term < 128 && pos.index >= st->base.index && pos.index <= st->last.index)
		pos.term = raft_term_at(replica_raft(t.node->replica), pos.index);
	return pos;
}

static size_t any_conf(struct any_input *in, uint8_t bytes[RAFT_CONF_BYTES_MAX])
{
	uint32_t how = any_byte(in);
	struct raft_conf c = {.voters = {1}, .n_voters = 1};

	if ((how & 1) != 0)
		c.voters[c.n_voters++] = LIAR;
	if ((how & 2) != 0)
		c.learners[c.n_learners++] = 3;
	if ((how & 4) != 0)
		c.old[c.n_old++] = 1 + (how >> 4) % 3;
	(void)raft_conf_set_member(&c, LIAR, "127.0.0.1:1", (how & 8) != 0);
	if (raft_conf_fault(&c) != NULL)
		c.n_old = c.n_learners = 0;
	return raft_conf_encode(&c, bytes);
}

static void put_any_message(struct any_input *in)
{
	static const enum raft_entry_kind kinds[] = {RAFT_ENTRY_NOOP, RAFT_ENTRY_COMMAND,
	                                             RAFT_ENTRY_CONFIG, RAFT_ENTRY_VERSION};
	uint8_t conf[RAFT_CONF_BYTES_MAX];
	struct raft_entry entries[4] = {0};
	struct raft_status st;
	struct raft_msg m = {.kind = (enum raft_msg_kind)(1 + any_byte(in) % RAFT_MSG_KIND_MAX),
	                     .from = LIAR,
	                     .to = 1};
	uint32_t n = any_byte(in), term = any_byte(in);

	st = raft_get_status(replica_raft(t.node->replica));
	m.term = term < 200 ? st.term + term % 4 : any_number(in);
	m.pos = any_pos(in, &st);
	m.commit = any_pos(in, &st).index;
	m.last = any_pos(in, &st).index;
	m.round = any_byte(in);
	m.read_ctx = any_byte(in);
	m.read_index = any_number(in);
	m.reject = (n & 16) != 0;
	m.force = (n & 32) != 0;
	m.entries = entries;
	for (; m.kind == RAFT_MSG_APPEND && m.n < n % 5; m.n++) {
		struct raft_entry *e = &entries[m.n];
		uint32_t how = any_byte(in);

		e->kind = kinds[how % 4];
		e->pos.term = m.term - (how >> 4) % 2;
		if (e->kind == RAFT_ENTRY_CONFIG) {
			e->data = conf;
			e->len = (uint32_t)any_conf(in, conf);
		} else if (e->kind != RAFT_ENTRY_NOOP) {
			e->data = in->p;
			e->len = (uint32_t)(in->left < 8 ? in->left : 8);
		}
	}
	wire_put(&t.odd.out, FRAME_RAFT, &m);
}

static void put_any_snapshot(struct any_input *in)
{
	uint32_t how = any_byte(in);
	struct raft_status st;
	struct wire_snapshot s = {.from = LIAR, .to = 1, .seq = how >> 4};
	struct wire_snapshot_ack ack = {.from = LIAR, .to = 1, .sync = (how & 4) != 0};

	st = raft_get_status(replica_raft(t.node->replica));
	s.term = st.term + (how & 1);
	s.pos = ack.pos = any_pos(in, &st);
	ack.next = any_number(in);
	ack.state = (enum wire_snapshot_state)(any_byte(in) % 4);
	if ((how & 8) != 0) {
		s.data = in->p;
		s.len = (uint32_t)in->left;
	}
	if ((how & 2) != 0)
		wire_put(&t.odd.out, FRAME_SNAPSHOT_ACK, &ack);
	else
		wire_put(&t.odd.out, FRAME_SNAPSHOT, &s);
}

static void put_any_word_of_node(struct any_input *in)
{
	uint32_t what = any_byte(in);

	if (what >= 240)
		wire_put(&t.odd.out, FRAME_ROOM,
		         &(struct wire_room){.node_id = LIAR, .room = any_byte(in) % 5});
	else if (what >= 200)
		put_any_snapshot(in);
	else
		put_any_message(in);
}

/* Run the event loop, so that the node handles the frames that were sent. */
static void let_node_work(void)
{
	struct wire_reply r;

	for (unsigned i = 0; i < 3; i++) {
		if (t.odd.fd >= 0 && !exchange(&t.odd))
			hang_up(&t.odd);
		(void)uv_run(&t.loop, UV_RUN_NOWAIT);
	}
	while (t.odd.fd >= 0 && next_reply(&t.odd, &r))
		any_note_result(&t.known, (enum fs_op_kind)r.id, &r.result);
}

static void do_record(struct any_input *in)
{
	uint32_t what = any_byte(in);
	uint64_t number;

	if (t.odd.fd < 0 || t.odd.out.len > UNSENT_BYTES_MAX)
		dial(&t.odd);
	if (t.lied_to && what < 200) {
		put_any_word_of_node(in);
		return;
	}
	switch (what) {
	case 255: hang_up(&t.odd); return;
	case 254: put_long_request(in); return;
	case 253:
		number = any_number(in);
		wire_put(&t.odd.out, FRAME_STATUS_REQUEST,
		         &(struct wire_status_request){number, {{.pos = {number, 1}}}, number});
		return;
	case 252:
		number = any_number(in);
		wire_put(&t.odd.out, FRAME_KEEP_ALIVE, &number);
		return;
	case 251: let_node_work(); return;
	case 250: put_any_backup(in); return;
	default: break;
	}
	if (what >= 230)
		put_any_admin(in);
	else if (what >= 220)
		put_any_watch(in);
	else if (what >= 200)
		put_any_frame(in);
	else
		put_any_request(in, what >= 150);
}

static bool has_liar(void)
{
	const struct node_conn *c;

	DL_FOREACH (t.node->conns, c) {
		if (c->peer_id == LIAR)
			return true;
	}
	return false;
}

/* Close the hostile connection, wait until the node has handled its last messages, and check that
 * the node works again. */
static bool recovers_from_lies(void)
{
	hang_up(&t.odd);
	while (has_liar() && !t.failed)
		turn();
	return still_serves();
}

static void need_node(bool lied_to)
{
	if (t.node != NULL && t.inputs++ >= INPUTS_A_NODE)
		node_any_end();
	if (t.node != NULL && t.lied_to && !lied_to && !recovers_from_lies())
		node_any_end();
	if (t.node != NULL && !t.lied_to && lied_to)
		hang_up(&t.odd);
	t.lied_to = lied_to;
	if (t.node == NULL) {
		t.inputs = 0;
		begin();
	}
}

struct fs_result node_any_call(const struct fs_op *op)
{
	need_node(false);
	return call(*op, fs_op_by(op->kind) == FS_BY_SESSION ? t.session : 0);
}

void node_any(const uint8_t *data, size_t size)
{
	need_node(size > 0 && data[0] % 8 == 7);
	for (size_t at = 1; at < size; at += ANY_RECORD_BYTES) {
		size_t left = size - at;
		struct any_input in = {data + at,
		                       left < ANY_RECORD_BYTES ? left : ANY_RECORD_BYTES};

		do_record(&in);
	}
	if (t.lied_to) {
		for (unsigned i = 0; i < 4; i++)
			let_node_work();
		if (!still_serves())
			node_any_end();
		return;
	}
	ask_to_write();
	check_written();
	let_node_work();
}
