#include "host/bolt/tls.h"
#include "platform/library.h"
#include <openssl/err.h>
#include <openssl/ssl.h>

#define RECORD_BYTES 16384
#define LIBRARY      (OPENSSL_VERSION_NUMBER >= 0x30000000 ? "libssl.so.3" : "libssl.so.1.1")

/* Those of libcrypto come through libssl too: the program may be linked with another copy, as in the wheel. */
#define FUNCTIONS(X)                                                                                                   \
    X(BIO_ctrl_pending);                                                                                               \
    X(BIO_new);                                                                                                        \
    X(BIO_read_ex);                                                                                                    \
    X(BIO_s_mem);                                                                                                      \
    X(BIO_write);                                                                                                      \
    X(ERR_clear_error);                                                                                                \
    X(TLS_server_method);                                                                                              \
    X(SSL_CTX_new);                                                                                                    \
    X(SSL_CTX_ctrl);                                                                                                   \
    X(SSL_CTX_set_options);                                                                                            \
    X(SSL_CTX_set_default_passwd_cb_userdata);                                                                         \
    X(SSL_CTX_use_certificate_chain_file);                                                                             \
    X(SSL_CTX_use_PrivateKey_file);                                                                                    \
    X(SSL_CTX_check_private_key);                                                                                      \
    X(SSL_new);                                                                                                        \
    X(SSL_free);                                                                                                       \
    X(SSL_set_bio);                                                                                                    \
    X(SSL_get_rbio);                                                                                                   \
    X(SSL_get_wbio);                                                                                                   \
    X(SSL_set_accept_state);                                                                                           \
    X(SSL_read);                                                                                                       \
    X(SSL_write_ex);                                                                                                   \
    X(SSL_get_error)
#define DECLARE(name) typeof(name) *(name)
#define FIND(name)    PF_TRY(pf_library_find(LIBRARY, #name, &ssl.name, err))

static struct {
    FUNCTIONS(DECLARE);
    SSL_CTX *context;
} ssl;

sluice_status bolt_tls_load(const host_api_config *config, sluice_error *err)
{
    static char no_passphrase[] = ""; /* or it would ask at the terminal */
    FUNCTIONS(FIND);
    if (!(ssl.context = ssl.SSL_CTX_new(ssl.TLS_server_method())))
        return pf_fail_memory(err);
    (void)ssl.SSL_CTX_set_options(ssl.context, SSL_OP_NO_RENEGOTIATION);
    (void)ssl.SSL_CTX_ctrl(ssl.context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    ssl.SSL_CTX_set_default_passwd_cb_userdata(ssl.context, no_passphrase);
    if (ssl.SSL_CTX_ctrl(ssl.context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL) == 1 &&
        ssl.SSL_CTX_use_certificate_chain_file(ssl.context, config->certificate) == 1 &&
        ssl.SSL_CTX_use_PrivateKey_file(ssl.context, config->key, SSL_FILETYPE_PEM) == 1 &&
        ssl.SSL_CTX_check_private_key(ssl.context) == 1)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "Bolt could not be started with this certificate and key");
    pf_hint(err, "both must be PEM files that belong together, and the key must have no passphrase");
    return SLUICE_USAGE;
}

bolt_tls *bolt_tls_open(void)
{
    SSL *tls = ssl.SSL_new(ssl.context);
    if (!tls)
        return NULL;
    ssl.SSL_set_bio(tls, ssl.BIO_new(ssl.BIO_s_mem()), ssl.BIO_new(ssl.BIO_s_mem()));
    ssl.SSL_set_accept_state(tls);
    if (ssl.SSL_get_rbio(tls) && ssl.SSL_get_wbio(tls))
        return tls;
    ssl.SSL_free(tls);
    return NULL;
}

void bolt_tls_close(bolt_tls *tls)
{
    if (tls)
        ssl.SSL_free(tls);
}

bool bolt_tls_decrypt(bolt_tls *tls, const void *bytes, size_t length, pf_buffer *plain)
{
    if (ssl.BIO_write(ssl.SSL_get_rbio(tls), bytes, (int)length) != (int)length)
        return false;
    while (pf_buffer_reserve(plain, RECORD_BYTES, NULL) == SLUICE_OK) {
        ssl.ERR_clear_error();
        const int got = ssl.SSL_read(tls, plain->data + plain->length, RECORD_BYTES);
        if (got <= 0)
            return ssl.SSL_get_error(tls, got) == SSL_ERROR_WANT_READ;
        plain->length += (size_t)got;
    }
    return false;
}

bool bolt_tls_encrypt(bolt_tls *tls, const pf_buffer *plain, pf_buffer *cipher)
{
    BIO *written = ssl.SSL_get_wbio(tls);
    size_t done = 0;
    if (plain->length > 0 && ssl.SSL_write_ex(tls, plain->data, plain->length, &done) != 1)
        return false;
    const size_t length = ssl.BIO_ctrl_pending(written);
    if (length > 0 && (pf_buffer_reserve(cipher, length, NULL) != SLUICE_OK ||
                       ssl.BIO_read_ex(written, cipher->data + cipher->length, length, &done) != 1))
        return false;
    cipher->length += length;
    return true;
}
