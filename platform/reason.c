#include "platform/reason.h"
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const char *const names[] = {
#define NAME(constant, name) [PF_REASON_##constant] = (name),
    PF_REASONS(NAME)
#undef NAME
};

#define COUNT (sizeof names / sizeof *names)
static_assert(COUNT <= SCHAR_MAX, "a reason is kept in a char");

void pf_set_reason(sluice_error *err, pf_reason reason)
{
    if (err)
        err->details[PF_DETAILS_BYTES] = (char)reason;
}

pf_reason pf_reason_of(const sluice_error *error)
{
    if (!error || error->code == SLUICE_OK) /* PF_ERROR leaves the byte uninitialized */
        return PF_REASON_NONE;
    const unsigned char reason = (unsigned char)error->details[PF_DETAILS_BYTES];
    return reason < COUNT ? (pf_reason)reason : PF_REASON_NONE; /* a caller or a dying worker may have filled it */
}

const char *pf_reason_name(pf_reason reason)
{
    return names[reason];
}

pf_reason pf_reason_named(const char *name)
{
    for (size_t i = PF_REASON_NONE + 1; i < COUNT; i++)
        if (strcmp(names[i], name) == 0)
            return (pf_reason)i;
    return PF_REASON_NONE;
}

const char *pf_detail(const sluice_error *error, const char *name, size_t *ret_length)
{
    char member[64];
    if (!error || !error->details[0])
        return NULL;
    (void)snprintf(member, sizeof member, "\"%s\":", name);
    const char *at = strstr(error->details, member);
    if (!at)
        return NULL;
    at += strlen(member);
    at += *at == '"';
    *ret_length = strcspn(at, "\",}");
    return at;
}

bool pf_has_detail(const sluice_error *error, const char *name, const char *value)
{
    size_t length = 0;
    const char *at = pf_detail(error, name, &length);
    return at && (!value || (length == strlen(value) && strncmp(at, value, length) == 0));
}

void pf_blame_file(sluice_error *err, const char *path, const char *fmt, ...)
{
    char text[sizeof err->message];
    va_list arguments;
    va_start(arguments, fmt);
    (void)vsnprintf(text, sizeof text, fmt, arguments);
    va_end(arguments);
    pf_fail(err, SLUICE_CORRUPT, "%s%s", path, text);
    if (!strpbrk(path, "\"\\")) /* details have no escapes */
        pf_details(err, "{\"file\":\"%s\"}", path);
}
