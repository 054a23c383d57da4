/* TLS for one connection, without a socket. The caller passes received bytes to tls_stream_take(),
 * and after each call sends the content of tls_stream_out(). No function here does I/O or waits. */
#ifndef RFS_TLS_STREAM_H
#define RFS_TLS_STREAM_H

#include "../base/buf.h"
#include "context.h"

struct tls_stream;

/* Create the TLS state of a connection. `accepts`: this program is the server. Otherwise
 * tls_stream_out() already contains the first bytes to send. */
struct tls_stream *tls_stream_new(struct tls_context *t, bool accepts);
/* Let a server answer a client that asks for a version of HTTP with ALPN. It chooses "http/1.1" if
 * the client offers that, and else "h2". The server then also accepts TLS 1.2, at which etcd's Go
 * client stops up to 3.5.7. Call this before the first bytes arrive. */
void tls_stream_offer_http(struct tls_stream *s);
void tls_stream_free(struct tls_stream *s); /* `s` may be NULL */

/* Process `n` bytes received from the peer: continue the handshake, and append decrypted data to
 * `plain`. All bytes are consumed. After an error, only the content of tls_stream_out() may still
 * be sent (an alert). Errors:
 *   -EPIPE         the peer has closed the TLS connection
 *   RFS_EIDENTITY  one end has rejected the other end's certificate
 *   RFS_EPROTO     any other TLS error */
[[nodiscard]] int tls_stream_take(struct tls_stream *s, const void *p, size_t n, struct buf *plain,
                                  struct rfs_err *err);

/* Whether the handshake is complete. Only then may tls_stream_peer() and tls_stream_seal() be
 * called. */
bool tls_stream_is_ready(const struct tls_stream *s);
/* The name in the peer's certificate. Returns NULL with RFS_EIDENTITY if the certificate is valid
 * but has no valid raftfs:// name. */
const struct cert_name *tls_stream_peer(const struct tls_stream *s, struct rfs_err *err);

/* Check that the peer may connect. If the cluster manages certificates (managed.h), the handshake
 * proves only that the peer has the key of its certificate, so this call is required before the
 * peer's name is believed. `t`: as for tls_stream_new(). Error: RFS_EIDENTITY. */
[[nodiscard]] int tls_stream_admit(const struct tls_stream *s, const struct tls_context *t,
                                   struct rfs_err *err);
/* Whether the cluster's authority has signed the peer's certificate, for a node id after the roster's last. */
bool tls_stream_is_later_node(const struct tls_stream *s, const struct tls_context *t);
/* Whether the roster's authority, or one of its successors, has made `proof` for the peer (voter_proof.h). */
bool tls_stream_is_voter(const struct tls_stream *s, const struct tls_context *t,
                         const char *proof);
/* The peer's public key as in roster.h; "" if the cluster does not manage certificates. */
const char *tls_stream_peer_key(const struct tls_stream *s);

/* Encrypt `plain`, append it to tls_stream_out(), and empty `plain`. Error: RFS_EPROTO. */
[[nodiscard]] int tls_stream_seal(struct tls_stream *s, struct buf *plain, struct rfs_err *err);

/* The buffer with the encrypted data to send. The caller removes the bytes that it has sent, or
 * takes the whole buffer. */
struct buf *tls_stream_out(struct tls_stream *s);

#define TLS_PROBE_BYTES 3u
/* Whether the first bytes of a connection are TLS. A ClientHello begins with the bytes 22, 3 and 1
 * to 4. A frame that begins with them would be longer than any hello (src/wire/frame.h). */
enum tls_guess { TLS_GUESS_UNKNOWN, TLS_GUESS_YES, TLS_GUESS_NO };
enum tls_guess tls_guess(const uint8_t *p, size_t n);

#endif
