#include "platform/net/libcurl.h"
#include "platform/library.h"
#include "platform/linux/kernel.h"
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define BUFFER_BYTES (512L << 10)

sluice_status pf_curl_load(pf_curl *ret_curl, sluice_error *err)
{
#define FIND(name) PF_TRY(pf_library_find("libcurl.so.4", "curl_" #name, &ret_curl->name, err))
    PF_CURL_FUNCTIONS(FIND);
    pf_standard_occupy(); /* libcurl opens descriptors of its own */
    if (ret_curl->global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return pf_fail(err, SLUICE_IO, "libcurl could not be initialized");
    return SLUICE_OK;
}

bool pf_url_is_loopback(const char *url)
{
    const char *host = strstr(url, "://") + 3;
    size_t length = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":/");
    return strncmp(host, "[::1]", 5) == 0 || (length == 9 && strncmp(host, "localhost", 9) == 0) ||
           (strncmp(host, "127.", 4) == 0 && strspn(host, "0123456789.") == length);
}

static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    (void)context, (void)purpose;
    return PF_DESCRIPTOR(socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol));
}

bool pf_curl_prepare(const pf_curl *curl, CURL *easy, const char *url, const char *authorities)
{
    if (!authorities)
        authorities = getenv("SSL_CERT_FILE");
#define SET(option, value) (curl->easy_setopt(easy, CURLOPT_##option, value) == CURLE_OK)
    return SET(URL, url) && SET(NOSIGNAL, 1L) && SET(TCP_KEEPALIVE, 1L) && SET(OPENSOCKETFUNCTION, open_socket) &&
           SET(BUFFERSIZE, BUFFER_BYTES) && SET(UPLOAD_BUFFERSIZE, BUFFER_BYTES) &&
           (!pf_url_is_loopback(url) || SET(PROXY, "")) && (!authorities || !*authorities || SET(CAINFO, authorities));
#undef SET
}

sluice_status pf_curl_append(const pf_curl *curl, struct curl_slist **list, const char *line, sluice_error *err)
{
    struct curl_slist *longer = curl->slist_append(*list, line);
    if (!longer)
        return pf_fail_memory(err);
    *list = longer;
    return SLUICE_OK;
}
