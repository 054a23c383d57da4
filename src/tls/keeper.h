/* Watches the certificate of a long-running program. It logs a warning if the certificate
 * expires within 30 days, at the start and then once a day. On SIGHUP it reads the files again, for
 * new connections. If a file is not valid, it logs an error and the old certificate stays in use.
 * If the cluster manages the certificate, changed files are read without a signal.
 * Thread: the loop's thread. */
#ifndef RFS_TLS_KEEPER_H
#define RFS_TLS_KEEPER_H

#include <uv.h>
#include "context.h"

struct tls_keeper {
	struct tls_context *tls;
	uv_signal_t hangup;
	uv_timer_t timer;
};

/* Start to watch the certificate in `tls`, which tls_keeper_stop() frees. NULL: there is no
 * certificate to watch. */
void tls_keeper_start(struct tls_keeper *k, uv_loop_t *loop, struct tls_context *tls);
/* Free the TLS settings, which must not be used for new connections any more. SIGHUP is ignored
 * until the process ends, and its signal handle does not keep the loop alive. */
void tls_keeper_stop(struct tls_keeper *k);

#endif
