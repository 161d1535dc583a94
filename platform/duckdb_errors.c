#include "platform/duckdb_errors.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool pf_duck_error_is(const char *message, pf_duck_cause cause)
{
    if (!message)
        return false;
    switch (cause) {
    case PF_DUCK_NO_MEMORY:
        return strstr(message, "Out of Memory Error") || strstr(message, "bad_alloc");
    case PF_DUCK_NO_SPACE:
        return strstr(message, "IO Error") && strstr(message, "No space left");
    case PF_DUCK_BINDING:
        return strstr(message, "Binder Error");
    case PF_DUCK_DECIMAL:
        return strstr(message, "DECIMAL");
    case PF_DUCK_BARE_ENDPOINT: /* the message quotes the line */
        return strstr(message, "Parser Error") && (strcasestr(message, "near \"from\"") ||
                                                   strcasestr(message, "near \"to\"") || strcasestr(message, " from,"));
    case PF_DUCK_MILLIS_RANGE:
        return strstr(message, "Could not convert Timestamp(MS)");
    }
    return false;
}

const char *pf_duck_range_error(const char *message)
{
    return strstr(message, PF_DUCK_OUT_OF_RANGE) ? strstr(message, "column ") : NULL;
}

const char *pf_duck_missing_table(const char *message, size_t *ret_length)
{
    static const char before[] = "Table with name ";
    const char *name = message ? strstr(message, before) : NULL;
    if (!name)
        return NULL;
    name += strlen(before);
    const char *end = strstr(name, " does not exist");
    if (!end)
        return NULL;
    *ret_length = (size_t)(end - name);
    return name;
}

static size_t length_before_query(const char *text)
{
    const char *query = strstr(text, "\nLINE ");
    if (!query)
        query = strstr(text, " LINE ");
    return query ? (size_t)(query - text) : strlen(text);
}

bool pf_duck_same_error(const char *a, const char *b)
{
    const size_t length = length_before_query(a);
    return length == length_before_query(b) && memcmp(a, b, length) == 0;
}

const char *pf_duck_error_excerpt(const char *message, unsigned long *ret_line)
{
    static const char start[] = "\n\nLINE ";
    const char *found = message ? strstr(message, start) : NULL;
    const char *marks = found ? strchr(found + strlen(start), '\n') : NULL;
    if (!marks || marks[1 + strspn(marks + 1, " ^")] != '\0')
        return NULL;
    *ret_line = strtoul(found + strlen(start), NULL, 10);
    return found + strlen("\n\n");
}

void pf_duck_trim_error(const char *message, char *ret_text, size_t size)
{
    const char *class_end = strstr(message, "Error: ");
    (void)snprintf(ret_text, size, "%s", class_end ? class_end + strlen("Error: ") : message);
    char *query = strstr(ret_text, " LINE 1:");
    if (query)
        *query = '\0';
    for (char *path; (path = strstr(ret_text, "/proc/self/fd/"));) {
        const char *end = path + strcspn(path, " ");
        while (path > ret_text && strchr(" '\"", path[-1]))
            path--;
        memmove(path, end, strlen(end) + 1);
    }
}
