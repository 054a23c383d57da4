/* Finds the settings in the system's openssl.cnf with which raftfs cannot make TLS connections. */
#include "policy.h"

#include <openssl/conf.h>
#include <openssl/err.h>
#include <stdio.h>
#include "../base/check.h"
#include "tls_priv.h"

/* The maximum number of rounds in the in-memory test handshake. In a round, the client and the server each take one
 * step. TLS 1.3 needs three rounds in the worst case, when the server asks for another key share. */
#define HANDSHAKE_ROUNDS_MAX 4

static int blame_configuration(struct rfs_err *err, const char *problem)
{
	/* This returns the path in $OPENSSL_CONF, if that variable is set. */
	char *file = CONF_get1_default_config_file();

	(void)rfs_err_set(err, RFS_ECONFIG,
	                  "OpenSSL's configuration (%s) %s. Change it, or set OPENSSL_CONF",
	                  file != NULL ? file : "openssl.cnf", problem);
	OPENSSL_free(file);
	ERR_clear_error();
	return RFS_ECONFIG;
}

/* The settings MinProtocol and MaxProtocol need no check, because tls_new_ssl() overrides them. */
int tls_policy_check_version(const SSL_CTX *ssl, struct rfs_err *err)
{
	if ((SSL_CTX_get_options(ssl) & SSL_OP_NO_TLSv1_3) == 0)
		return 0;
	return blame_configuration(err, "turns off TLS 1.3 with 'Protocol', but raftfs needs it");
}

int tls_policy_check_refusal(const SSL_CTX *ssl, const char *what, struct rfs_err *err)
{
	const unsigned long code = ERR_peek_last_error();
	const int reason = ERR_GET_REASON(code), level = SSL_CTX_get_security_level(ssl);
	char problem[sizeof(err->msg)];

	if (ERR_GET_LIB(code) != ERR_LIB_SSL ||
	    (reason != SSL_R_EE_KEY_TOO_SMALL && reason != SSL_R_CA_KEY_TOO_SMALL &&
	     reason != SSL_R_CA_MD_TOO_WEAK))
		return 0;
	(void)snprintf(problem, sizeof(problem), "has SECLEVEL=%d, which forbids the %s of %s%s",
	               level, reason == SSL_R_CA_MD_TOO_WEAK ? "signature" : "key", what,
	               level > 3 ? ". The certificates that raftfs issues need SECLEVEL=3 or lower"
	                         : "");
	return blame_configuration(err, problem);
}

static int blame_algorithms(struct rfs_err *err)
{
	return blame_configuration(err, "forbids TLS 1.3 with ECDSA, P-256 and SHA-256: see "
	                                "'SignatureAlgorithms', 'Groups' and the providers");
}

static int accept_own_cert(X509_STORE_CTX *, void *)
{
	return 1;
}

static bool continue_trial(SSL *end, bool *is_done)
{
	const int rc = SSL_do_handshake(end);

	*is_done = rc == 1;
	return rc == 1 || SSL_get_error(end, rc) == SSL_ERROR_WANT_READ;
}

/* Run a handshake in memory between a client and a server that both use the certificate of `ssl`. */
static bool shake_hands(SSL_CTX *ssl)
{
	SSL *client, *server;
	BIO *client_end, *server_end;
	bool ok = true, is_client_done = false, is_server_done = false;

	SSL_CTX_set_cert_verify_callback(ssl, accept_own_cert, NULL);
	SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	client = SSL_new(ssl);
	server = SSL_new(ssl);
	rfs_check(client != NULL && server != NULL &&
	          BIO_new_bio_pair(&client_end, 0, &server_end, 0) == 1);
	SSL_set_bio(client, client_end, client_end);
	SSL_set_bio(server, server_end, server_end);
	SSL_set_connect_state(client);
	SSL_set_accept_state(server);
	for (int i = 0; ok && !is_server_done && i < HANDSHAKE_ROUNDS_MAX; i++)
		ok = continue_trial(client, &is_client_done) &&
		     continue_trial(server, &is_server_done);
	SSL_free(client);
	SSL_free(server);
	return is_client_done && is_server_done;
}

static int try_with_new_cert(SSL_CTX *ssl, struct rfs_err *err)
{
	const struct cert_name who = {.cluster = "none", .role = CERT_READER, .name = "trial"};
	EVP_PKEY *key = tls_new_key();
	X509 *cert = tls_sign_cert(&who, time(NULL), 1, key, NULL, key);
	int rc = 0;

	if (cert == NULL || SSL_CTX_use_cert_and_key(ssl, cert, key, NULL, 1) != 1 ||
	    !shake_hands(ssl)) {
		rc = tls_policy_check_refusal(ssl, "this host's certificate", err);
		rc = rc != 0 ? rc : blame_algorithms(err);
	}
	X509_free(cert);
	EVP_PKEY_free(key);
	return rc;
}

int tls_policy_try_handshake(struct rfs_err *err)
{
	SSL_CTX *ssl = tls_new_ssl();
	int rc = ssl != NULL ? tls_policy_check_version(ssl, err) : blame_algorithms(err);

	if (rc == 0)
		rc = try_with_new_cert(ssl, err);
	SSL_CTX_free(ssl);
	return rc;
}
