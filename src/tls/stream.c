/* Encrypts and decrypts the data of one network connection, and checks the peer's certificate. */
#include "stream.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "policy.h"
#include "tls_priv.h"
#include "voter_proof.h"

#define RECORD_BYTES_MAX 16384u
#define STREAM_MAGIC     0x746c7373u
/* The key of a connection is changed after this many records. AES-GCM is safe for 2^24.5 full
 * records with one key (RFC 8446, 5.5), and connections may last for months. */
#define RECORDS_PER_KEY (1u << 23)

struct tls_stream {
	uint32_t magic;
	SSL *ssl;
	bool ready, failed;
	bool offers_http;
	bool managed;     /* tls_stream_admit() decides about the peer, not OpenSSL */
	bool peer_signed; /* a trusted authority has signed the peer's certificate, and it is valid */
	char fingerprint[ROSTER_HASH_BYTES]; /* see tls_context_new_joining() */
	char peer_key[ROSTER_KEY_BYTES];
	uint64_t records;    /* number of TLS records encrypted with the present key */
	const uint8_t *from; /* received bytes that OpenSSL has not read yet */
	size_t left;
	struct buf out;
	struct rfs_err peer_err; /* why the peer's certificate has no valid name */
	struct cert_name peer;
	char claim[CERT_URI_MAX + 32]; /* name in a rejected certificate, for the error message */
};

/* ---- the BIO through which OpenSSL reads and writes ---- */

static struct tls_stream *stream_of(BIO *b)
{
	struct tls_stream *s = BIO_get_data(b);

	RFS_MAGIC_CHECK(s, STREAM_MAGIC);
	return s;
}

static int bio_read(BIO *b, char *p, size_t n, size_t *got)
{
	struct tls_stream *s = stream_of(b);

	BIO_clear_retry_flags(b);
	if (s->left == 0) {
		BIO_set_retry_read(b);
		return 0;
	}
	*got = n < s->left ? n : s->left;
	memcpy(p, s->from, *got);
	s->from += *got;
	s->left -= *got;
	return 1;
}

static int bio_write(BIO *b, const char *p, size_t n, size_t *put)
{
	buf_put(&stream_of(b)->out, p, n);
	*put = n;
	return 1;
}

static long bio_ctrl(BIO *, int what, long, void *)
{
	return what == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method(void)
{
	static BIO_METHOD *method;

	if (method != NULL)
		return method;
	method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "raftfs");
	rfs_check(method != NULL && BIO_meth_set_read_ex(method, bio_read) == 1 &&
	          BIO_meth_set_write_ex(method, bio_write) == 1 &&
	          BIO_meth_set_ctrl(method, bio_ctrl) == 1);
	return method;
}

/* ---- creation ---- */

struct tls_stream *tls_stream_new(struct tls_context *t, bool accepts)
{
	struct tls_stream *s = mem_zalloc(sizeof(*s));
	BIO *b = BIO_new(bio_method());

	RFS_MAGIC_SET(s, STREAM_MAGIC);
	s->ssl = SSL_new(t->ssl);
	s->managed = t->managed != NULL;
	memcpy(s->fingerprint, t->fingerprint, sizeof(s->fingerprint));
	rfs_check(s->ssl != NULL && b != NULL); /* NULL only if memory runs out */
	BIO_set_data(b, s);
	BIO_set_init(b, 1);
	SSL_set_bio(s->ssl, b, b);
	SSL_set_app_data(s->ssl, s);
	SSL_set_verify(s->ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	if (accepts) {
		SSL_set_accept_state(s->ssl);
	} else {
		SSL_set_connect_state(s->ssl);
		(void)SSL_do_handshake(s->ssl); /* writes the first bytes to `out` */
		ERR_clear_error();
	}
	return s;
}

void tls_stream_free(struct tls_stream *s)
{
	if (s == NULL)
		return;
	SSL_free(s->ssl);
	buf_free(&s->out);
	s->magic = 0;
	free(s);
}

/* ---- ALPN ---- */

void tls_stream_offer_http(struct tls_stream *s)
{
	s->offers_http = true;
	rfs_check(SSL_set_min_proto_version(s->ssl, TLS1_2_VERSION) == 1);
}

/* Clients of gRPC offer only "h2". A client that offers both versions wants JSON, and some programs
 * find the messages of a watch by the chunks of HTTP/1.1. */
int tls_choose_protocol(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_len,
                        const unsigned char *offered, unsigned offered_len, void *)
{
	static const unsigned char known[] = "\x08http/1.1\x02h2";
	const struct tls_stream *s = SSL_get_app_data(ssl);

	if (!s->offers_http || offered_len == 0 ||
	    SSL_select_next_proto((unsigned char **)chosen, chosen_len, known, sizeof(known) - 1,
	                          offered, offered_len) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_NOACK;
	return SSL_TLSEXT_ERR_OK;
}

/* ---- the peer's certificate ---- */

/* Whether the peer has also sent the authority with this fingerprint, and it has signed the peer's
 * certificate. Dates are not checked, because the clock of a new host is often wrong. */
static bool is_signed_by(X509_STORE_CTX *v, const char *fingerprint)
{
	STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(v);
	char found[ROSTER_HASH_BYTES];

	for (int i = 0; i < sk_X509_num(sent); i++) {
		X509 *ca = sk_X509_value(sent, i);

		tls_fingerprint(ca, found);
		if (strcmp(found, fingerprint) == 0 &&
		    X509_verify(X509_STORE_CTX_get0_cert(v), X509_get0_pubkey(ca)) == 1)
			return true;
	}
	X509_STORE_CTX_set_error(v, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
	return false;
}

int tls_verify_peer(X509_STORE_CTX *v, void *)
{
	SSL *ssl = X509_STORE_CTX_get_ex_data(v, SSL_get_ex_data_X509_STORE_CTX_idx());
	struct tls_stream *s = SSL_get_app_data(ssl);
	char text[CERT_URI_MAX];
	struct rfs_err none;
	struct cert_name name;

	s->peer_signed = s->fingerprint[0] != '\0' ? is_signed_by(v, s->fingerprint)
	                                           : X509_verify_cert(v) == 1;
	if (!s->peer_signed && tls_cert_name(X509_STORE_CTX_get0_cert(v), &name, &none) == 0) {
		cert_name_describe(&name, text);
		(void)snprintf(s->claim, sizeof(s->claim), " (it is for %s)", text);
	}
	ERR_clear_error();
	return s->peer_signed || s->managed;
}

int tls_stream_admit(const struct tls_stream *s, const struct tls_context *t, struct rfs_err *err)
{
	bool is_client = !SSL_is_server(s->ssl) && t->opts.node_id == 0;
	char text[CERT_URI_MAX];

	if (tls_stream_peer(s, err) == NULL)
		return err->code;
	/* A witness knows only the nodes. It tells other hosts nothing but its status. */
	if (t->name.is_witness && s->peer_signed && s->peer.role != CERT_NODE)
		return 0;
	if (!s->managed || roster_lists(&t->managed->roster, &s->peer, s->peer_key) ||
	    (is_client && s->peer_signed))
		return 0;
	cert_name_describe(&s->peer, text);
	return rfs_err_set(err, RFS_EIDENTITY,
	                   "the certificate of %s was revoked, or this cluster did not issue it",
	                   text);
}

bool tls_stream_is_later_node(const struct tls_stream *s, const struct tls_context *t)
{
	return s->managed && s->peer_signed && s->peer.role == CERT_NODE &&
	       s->peer.node_id > t->managed->roster.last_node_id;
}

/* The proof is from the roster's authority, which may have changed since the handshake, or from a successor in the
 * peer's chain. As for a listed node, dates do not count: a wrong clock must not keep a majority apart. */
bool tls_stream_is_voter(const struct tls_stream *s, const struct tls_context *t, const char *proof)
{
	STACK_OF(X509) *chain = NULL;
	bool is_voter;
	X509_STORE *trusted;
	X509_STORE_CTX *v;
	X509 *present;

	if (!s->managed || s->peer.role != CERT_NODE)
		return false;
	present = tls_cert_of_pem(t->managed->roster.authority);
	is_voter = present != NULL && voter_proof_is_valid(proof, s->peer_key, present);
	trusted = X509_STORE_new();
	v = X509_STORE_CTX_new();
	if (present != NULL && trusted != NULL && v != NULL &&
	    X509_STORE_add_cert(trusted, present) == 1 &&
	    X509_STORE_set_flags(trusted, X509_V_FLAG_NO_CHECK_TIME) == 1 &&
	    X509_STORE_CTX_init(v, trusted, SSL_get0_peer_certificate(s->ssl),
	                        SSL_get_peer_cert_chain(s->ssl)) == 1 &&
	    X509_verify_cert(v) == 1)
		chain = X509_STORE_CTX_get0_chain(v);
	for (int i = 1; !is_voter && i < sk_X509_num(chain); i++)
		is_voter = voter_proof_is_valid(proof, s->peer_key, sk_X509_value(chain, i));
	X509_STORE_CTX_free(v);
	X509_STORE_free(trusted);
	X509_free(present);
	ERR_clear_error();
	return is_voter;
}

const char *tls_stream_peer_key(const struct tls_stream *s)
{
	return s->peer_key;
}

/* ---- errors ---- */

/* Whether a peer sends this TLS alert because it has rejected a certificate (RFC 8446, 6.2). */
static bool is_about_certificate(int alert)
{
	switch (alert) {
	case SSL_AD_BAD_CERTIFICATE:
	case SSL_AD_UNSUPPORTED_CERTIFICATE:
	case SSL_AD_CERTIFICATE_REVOKED:
	case SSL_AD_CERTIFICATE_EXPIRED:
	case SSL_AD_CERTIFICATE_UNKNOWN:
	case SSL_AD_UNKNOWN_CA:
	case SSL_AD_ACCESS_DENIED:
	case TLS13_AD_CERTIFICATE_REQUIRED: return true;
	default: return false;
	}
}

/* If the system's settings allow no connection with a managed certificate: why. Otherwise NULL. */
static const char *find_forbidding_policy(void)
{
	static thread_local bool is_checked;
	static thread_local struct rfs_err why;

	if (!is_checked)
		(void)tls_policy_try_handshake(&why);
	is_checked = true;
	return why.code != 0 ? why.msg : NULL;
}

static int report_failure(struct tls_stream *s, struct rfs_err *err)
{
	int reason = ERR_GET_REASON(ERR_peek_error()), alert = reason - SSL_AD_REASON_OFFSET;
	const char *text = tls_reason();

	s->failed = true;
	if (s->managed && !SSL_is_server(s->ssl) && find_forbidding_policy() != NULL)
		return rfs_err_set(err, RFS_EIDENTITY, "%s", find_forbidding_policy());
	if (alert > 0 && is_about_certificate(alert))
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the peer rejected the certificate of this program: %s",
		                   SSL_alert_desc_string_long(alert));
	if (alert > 0)
		return rfs_err_set(err, RFS_EPROTO, "the peer ended the TLS connection: %s",
		                   SSL_alert_desc_string_long(alert));
	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED && s->fingerprint[0] != '\0')
		return rfs_err_set(
		        err, RFS_EIDENTITY,
		        "refused the server's certificate%s, because the authority in the token "
		        "did not sign it. The token is mistyped, belongs to another cluster, or is "
		        "older than the last removal of a node; or another machine intercepts the "
		        "connection. The token was not sent",
		        s->claim);
	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED)
		return rfs_err_set(err, RFS_EIDENTITY, "the peer's certificate was rejected: %s%s",
		                   X509_verify_cert_error_string(SSL_get_verify_result(s->ssl)),
		                   s->claim);
	if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
		return rfs_err_set(err, RFS_EIDENTITY, "the peer sent no certificate");
	return rfs_err_set(err, RFS_EPROTO, "TLS: %s", text);
}

/* Evaluate the result of an OpenSSL call. Returns 0 if it succeeded or needs more received
 * bytes. */
static int check_ssl_result(struct tls_stream *s, int rc, struct rfs_err *err)
{
	switch (SSL_get_error(s->ssl, rc)) {
	case SSL_ERROR_NONE:
	case SSL_ERROR_WANT_READ: return 0;
	case SSL_ERROR_ZERO_RETURN:
		s->failed = true;
		return rfs_err_set(err, -EPIPE, "connection closed by the peer");
	default: return report_failure(s, err);
	}
}

/* ---- receiving ---- */

static void read_peer_name(struct tls_stream *s)
{
	X509 *cert = SSL_get0_peer_certificate(s->ssl);

	rfs_check(cert != NULL && (s->peer_signed || s->managed));
	if (s->managed || s->fingerprint[0] != '\0')
		tls_cert_key_to_text(cert, s->peer_key);
	(void)tls_cert_name(cert, &s->peer, &s->peer_err);
}

static int continue_handshake(struct tls_stream *s, struct rfs_err *err)
{
	int rc = SSL_do_handshake(s->ssl);

	if (rc != 1)
		return check_ssl_result(s, rc, err);
	s->ready = true;
	read_peer_name(s);
	return 0;
}

static int decrypt_records(struct tls_stream *s, struct buf *plain, struct rfs_err *err)
{
	size_t got = 0;
	int rc;

	do {
		uint8_t *room = buf_reserve(plain, RECORD_BYTES_MAX);

		rc = SSL_read_ex(s->ssl, room, RECORD_BYTES_MAX, &got);
		if (rc == 1)
			plain->len += got;
	} while (rc == 1);
	return check_ssl_result(s, rc, err);
}

int tls_stream_take(struct tls_stream *s, const void *p, size_t n, struct buf *plain,
                    struct rfs_err *err)
{
	int rc = 0;

	RFS_MAGIC_CHECK(s, STREAM_MAGIC);
	rfs_check(!s->failed);
	s->from = p;
	s->left = n;
	ERR_clear_error();
	if (!s->ready)
		rc = continue_handshake(s, err);
	if (rc == 0 && s->ready)
		rc = decrypt_records(s, plain, err);
	rfs_check(rc != 0 || s->left == 0);
	s->from = NULL;
	s->left = 0;
	return rc;
}

bool tls_stream_is_ready(const struct tls_stream *s)
{
	return s->ready;
}

const struct cert_name *tls_stream_peer(const struct tls_stream *s, struct rfs_err *err)
{
	rfs_check(s->ready);
	if (s->peer_err.code == 0)
		return &s->peer;
	*err = s->peer_err;
	return NULL;
}

/* ---- sending ---- */

static void change_key_if_due(struct tls_stream *s, size_t n)
{
	s->records += n / RECORD_BYTES_MAX + 1;
	if (s->records < RECORDS_PER_KEY || SSL_version(s->ssl) < TLS1_3_VERSION)
		return;
	s->records = 0;
	(void)SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
}

int tls_stream_seal(struct tls_stream *s, struct buf *plain, struct rfs_err *err)
{
	size_t put = 0;
	int rc;

	RFS_MAGIC_CHECK(s, STREAM_MAGIC);
	if (plain->len == 0)
		return 0;
	rfs_check(s->ready);
	ERR_clear_error();
	change_key_if_due(s, plain->len);
	rc = SSL_write_ex(s->ssl, plain->data, plain->len, &put);
	if (rc != 1)
		return report_failure(s, err);
	rfs_check(put == plain->len);
	buf_clear(plain);
	return 0;
}

struct buf *tls_stream_out(struct tls_stream *s)
{
	return &s->out;
}

/* ---- detection of TLS ---- */

enum tls_guess tls_guess(const uint8_t *p, size_t n)
{
	if ((n > 0 && p[0] != SSL3_RT_HANDSHAKE) || (n > 1 && p[1] != SSL3_VERSION_MAJOR) ||
	    (n > 2 && (p[2] < 1 || p[2] > 4)))
		return TLS_GUESS_NO;
	return n < TLS_PROBE_BYTES ? TLS_GUESS_UNKNOWN : TLS_GUESS_YES;
}
