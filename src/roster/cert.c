/* Decides when a host asks for a new certificate. */
#include "cert.h"

#define RENEW_S ((int64_t)AUTHORITY_RENEW_DAYS * 86400)
/* If a new certificate does not help, because the clock is wrong or the disk is full, the host asks
 * for the next one only after this time. */
#define RENEW_AGAIN_MS 60000u

bool cert_renewal_is_due(const struct cert_renewal *rn, int64_t expiry_s, int64_t now_s,
                         uint64_t now_ms)
{
	return now_ms >= rn->not_before_ms && expiry_s - now_s < RENEW_S;
}

void cert_renewal_note_received(struct cert_renewal *rn, int64_t expiry_s, int64_t now_s,
                                uint64_t now_ms)
{
	if (cert_renewal_is_due(rn, expiry_s, now_s, now_ms))
		rn->not_before_ms = now_ms + RENEW_AGAIN_MS;
}
