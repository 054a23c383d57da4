#include "copy_names.h"

#include <fnmatch.h>
#include <stddef.h>
#include <string.h>

#define ALNUM "[[:alnum:]_]"
#define SIX   ALNUM ALNUM ALNUM ALNUM ALNUM ALNUM

/* Patterns of fnmatch(3) for the text before and after the original name. The first match counts. */
static const struct {
	const char *before, *after;
	enum copy_sign sign;
} forms[] = {
        {"?(.)", ".@(sw[a-p]|swx|swpx|un~|kate-swp)", COPY_CERTAIN}, /* vim, kate */
        {"#", "#", COPY_CERTAIN},                                    /* emacs */
        {"", "?(.~+([0-9]))~", COPY_CERTAIN},                        /* editors, cp --backup */
        {"", ".@(bak|save?(.+([0-9])))", COPY_CERTAIN},              /* sed -i.bak, nano */
        {"?(.)", "?(.+([0-9]))[._-]t?(e)mp?(?([._-])+([0-9])|[._-]" SIX ")", COPY_CERTAIN},
        {".", ".+(" ALNUM ")", COPY_LIKELY}, /* rsync and mktemp, but also .env.stage2 */
        {"?(.)", "+([._-]@(+([0-9])|bak|backup|copy|new|old|orig|part|rej|tmp))", COPY_LIKELY},
        {"?(*[![:alnum:]])", "?([![:alnum:]]*)", COPY_CONTAINS},
};

/* `at`: where `name` has the original name, which has `len` bytes. */
static enum copy_sign find_sign(const char *name, size_t at, size_t len)
{
	char before[256] = "";

	if (at >= sizeof(before))
		return COPY_NO_SIGN;
	memcpy(before, name, at);
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
		if (fnmatch(forms[i].before, before, FNM_EXTMATCH) == 0 &&
		    fnmatch(forms[i].after, name + at + len, FNM_EXTMATCH) == 0)
			return forms[i].sign;
	return COPY_NO_SIGN;
}

enum copy_sign copy_sign_of(const char *name, const char *original)
{
	enum copy_sign best = COPY_NO_SIGN;

	if (original[0] == '\0')
		return best;
	for (const char *at = name; (at = strstr(at, original)) != NULL; at++) {
		const enum copy_sign sign = find_sign(name, (size_t)(at - name), strlen(original));

		best = sign > best ? sign : best;
	}
	return best;
}

bool copy_name_is_temporary(const char *name)
{
	return fnmatch("@(*tmp*|*temp?([!l]*)|sed" SIX "|.goutputstream-*)", name,
	               FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}
