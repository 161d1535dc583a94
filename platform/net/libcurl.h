/*
 * libcurl, loaded at its first use because it links about thirty libraries. Private to platform/.
 */
#ifndef PLATFORM_NET_LIBCURL_H
#define PLATFORM_NET_LIBCURL_H

#include "platform/fail.h"
#define CURL_DISABLE_TYPECHECK /* its macros would replace the members below */
#include <curl/curl.h>

#define PF_CURL_FUNCTIONS(X)                                                                                           \
    X(easy_cleanup);                                                                                                   \
    X(easy_getinfo);                                                                                                   \
    X(easy_init);                                                                                                      \
    X(easy_perform);                                                                                                   \
    X(easy_setopt);                                                                                                    \
    X(easy_strerror);                                                                                                  \
    X(global_init);                                                                                                    \
    X(mime_addpart);                                                                                                   \
    X(mime_data_cb);                                                                                                   \
    X(mime_filename);                                                                                                  \
    X(mime_free);                                                                                                      \
    X(mime_init);                                                                                                      \
    X(mime_name);                                                                                                      \
    X(multi_add_handle);                                                                                               \
    X(multi_cleanup);                                                                                                  \
    X(multi_info_read);                                                                                                \
    X(multi_init);                                                                                                     \
    X(multi_perform);                                                                                                  \
    X(multi_remove_handle);                                                                                            \
    X(multi_setopt);                                                                                                   \
    X(multi_wait);                                                                                                     \
    X(slist_append);                                                                                                   \
    X(slist_free_all)

typedef struct pf_curl {
#define PF_CURL_DECLARE(name) typeof(curl_##name) *(name)
    PF_CURL_FUNCTIONS(PF_CURL_DECLARE);
} pf_curl;

/* IO if the library is not installed. */
sluice_status pf_curl_load(pf_curl *ret_curl, sluice_error *err);
/* Sets the URL and what all our requests share: no signals, no redirects, no proxy for loopback addresses, and
 * certificates verified against the file `authorities`, else SSL_CERT_FILE, else the system's. False if refused. */
bool pf_curl_prepare(const pf_curl *curl, CURL *easy, const char *url, const char *authorities);
bool pf_url_is_loopback(const char *url); /* which has a scheme and no password */
sluice_status pf_curl_append(const pf_curl *curl, struct curl_slist **list, const char *line, sluice_error *err);

#endif
