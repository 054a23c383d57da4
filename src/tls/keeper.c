/* Warns before a running program's certificate expires, and loads a new one without a restart. */
#include "keeper.h"

#include <signal.h>
#include <time.h>
#include "../base/check.h"
#include "../base/log.h"
#include "managed.h"

#define DAY_S      86400
#define DAY_MS     ((uint64_t)DAY_S * 1000)
#define WARN_S     (30 * DAY_S)
#define DATE_BYTES 32
#define SYNC_MS    500u

static void print_date(int64_t at_s, char out[DATE_BYTES])
{
	time_t t = (time_t)at_s;
	struct tm tm;

	if (gmtime_r(&t, &tm) == NULL || strftime(out, DATE_BYTES, "%Y-%m-%d %H:%M UTC", &tm) == 0)
		out[0] = '\0';
}

static void warn_of_expiry(const struct tls_keeper *k)
{
	const char *file;
	int64_t at_s = tls_context_expiry_s(k->tls, &file), left_s = at_s - (int64_t)time(NULL);
	char date[DATE_BYTES];

	if (left_s >= WARN_S || tls_managed_roster(k->tls) != NULL)
		return;
	print_date(at_s, date);
	if (left_s <= 0)
		log_error("%s: the certificate expired at %s, so other programs reject it; replace "
		          "the file and send SIGHUP to this process",
		          file, date);
	else
		log_warn("%s: the certificate expires in %lld days, at %s; replace the file and "
		         "send SIGHUP to this process",
		         file, (long long)left_s / DAY_S, date);
}

static void on_day(uv_timer_t *timer)
{
	warn_of_expiry(timer->data);
}

static void on_sync(uv_timer_t *timer)
{
	tls_managed_sync(((struct tls_keeper *)timer->data)->tls);
}

static void on_hangup(uv_signal_t *signal, int)
{
	struct tls_keeper *k = signal->data;
	struct rfs_err err = {0};
	char date[DATE_BYTES];
	const char *file;

	if (k->tls == NULL)
		return;
	if (tls_context_reload(k->tls, &err) != 0) {
		log_error("SIGHUP: the old certificate stays in use: %s", err.msg);
		return;
	}
	print_date(tls_context_expiry_s(k->tls, &file), date);
	log_info("SIGHUP: certificates were read again; %s expires first, at %s", file, date);
	warn_of_expiry(k);
}

void tls_keeper_start(struct tls_keeper *k, uv_loop_t *loop, struct tls_context *tls)
{
	*k = (struct tls_keeper){.tls = tls};
	if (tls == NULL)
		return;
	rfs_check(uv_signal_init(loop, &k->hangup) == 0); /* uv_loop_init() has made its pipe */
	k->hangup.data = k->timer.data = k;
	(void)uv_timer_init(loop, &k->timer);
	(void)uv_signal_start(&k->hangup, on_hangup, SIGHUP);
	if (tls_managed_roster(tls) != NULL)
		(void)uv_timer_start(&k->timer, on_sync, SYNC_MS, SYNC_MS);
	else
		(void)uv_timer_start(&k->timer, on_day, DAY_MS, DAY_MS);
	uv_unref((uv_handle_t *)&k->hangup);
	uv_unref((uv_handle_t *)&k->timer);
	warn_of_expiry(k);
}

void tls_keeper_stop(struct tls_keeper *k)
{
	if (k->tls == NULL)
		return;
	uv_close((uv_handle_t *)&k->timer, NULL);
	tls_context_free(k->tls);
	k->tls = NULL;
}
