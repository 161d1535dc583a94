/*
 * See multipart.h. A part that is itself multipart/mixed, the older way to send several files under one name, gets a
 * reader of its own, whose parts take that name.
 */
#include "host/api/multipart.h"
#include "platform/buffer.h"
#include "platform/percent.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BOUNDARY_MAX 200u /* the RFC allows 70 */
#define HEADER_MAX   16384u
#define VALUE_BYTES  4096u
#define BLANKS       " \t"
#define NESTED       "multipart/mixed"

typedef enum multipart_state { IN_PREAMBLE, IN_HEADER, IN_CONTENT, IN_EPILOGUE } multipart_state;

struct api_multipart {
    api_part_sink sink;
    multipart_state state;
    char delimiter[4 + BOUNDARY_MAX + 1]; /* CR LF "--" and the boundary */
    pf_buffer held;                       /* received and not yet consumed */
    api_multipart *nested;                /* of the current part; or NULL */
    const char *outer_name;               /* in a nested reader; else NULL */
    char name[VALUE_BYTES];               /* of the current part */
};

static sluice_status malformed(const char *why, sluice_error *err)
{
    return pf_fail(err, SLUICE_INPUT_SYNTAX, "the multipart body is malformed or truncated: %s", why);
}

/* A parameter of a header's value, or "". Browsers do not escape backslashes, so none is an escape here. */
static sluice_status get_parameter(const char *header, const char *name, char value[VALUE_BYTES], sluice_error *err)
{
    *value = '\0';
    for (const char *at = strchr(header, ';'); at; at = strchr(at, ';')) {
        at += strspn(at, ";" BLANKS);
        size_t length = strcspn(at, "=;" BLANKS);
        bool wanted = length == strlen(name) && strncasecmp(at, name, length) == 0;
        at += length + strspn(at + length, BLANKS);
        if (*at != '=')
            continue;
        at += 1 + strspn(at + 1, BLANKS);
        bool quoted = *at == '"';
        at += quoted;
        length = strcspn(at, quoted ? "\"" : ";" BLANKS);
        if ((quoted && !at[length]) || length >= VALUE_BYTES)
            return malformed("a parameter of a header is too long or lacks its closing quote", err);
        if (wanted)
            *(char *)mempcpy(value, at, length) = '\0';
        at += length;
    }
    return SLUICE_OK;
}

/* .NET gives a name beyond ASCII only as filename*=utf-8''PERCENT-ENCODED (RFC 8187). */
static sluice_status get_file_name(const char *disposition, char name[VALUE_BYTES], sluice_error *err)
{
    static const char prefix[] = "utf-8''";
    PF_TRY(get_parameter(disposition, "filename*", name, err));
    if (strncasecmp(name, prefix, strlen(prefix)) != 0)
        return get_parameter(disposition, "filename", name, err);
    const char *encoded = name + strlen(prefix);
    const size_t length = pf_percent_decode(encoded, strlen(encoded), 0, name);
    name[length] = '\0';
    return SLUICE_OK;
}

/* `lines` has a CR LF before each line and is overwritten. */
static sluice_status begin_part(api_multipart *reader, char *lines, sluice_error *err)
{
    static const char *const names[] = {"Content-Disposition:", "Content-Type:", "Content-Transfer-Encoding:"};
    const char *values[] = {"", "", ""};
    char file[VALUE_BYTES];
    for (char *at = lines; (at = strstr(at, "\r\n")); at += 2) {
        if (at[2] == ' ' || at[2] == '\t') { /* a folded line */
            at[0] = at[1] = ' ';
            continue;
        }
        *at = '\0';
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            if (strncasecmp(at + 2, names[i], strlen(names[i])) == 0)
                values[i] = at + 2 + strlen(names[i]);
    }
    PF_TRY(get_parameter(values[0], "name", reader->name, err));
    PF_TRY(get_file_name(values[0], file, err));
    const api_part part = {.name = reader->outer_name ? reader->outer_name : reader->name,
                           .file = file,
                           .content_type = values[1] + strspn(values[1], BLANKS),
                           .transfer_encoding = values[2] + strspn(values[2], BLANKS)};
    if (strncasecmp(part.content_type, NESTED, strlen(NESTED)) != 0)
        return reader->sink.begin(reader->sink.context, &part, err);
    if (reader->outer_name)
        return malformed("parts are nested too deeply", err);
    PF_TRY(api_multipart_open(part.content_type, reader->sink, &reader->nested, err));
    reader->nested->outer_name = reader->name;
    return SLUICE_OK;
}

/* The two steps below consume a beginning of their bytes, and nothing if they need more. */

static sluice_status take_header(api_multipart *reader, char *bytes, size_t length, size_t *ret_taken,
                                 sluice_error *err)
{
    char *end = memmem(bytes, length < HEADER_MAX ? length : HEADER_MAX, "\r\n\r\n", 4);
    if (length >= 2 && memcmp(bytes, "--", 2) == 0) {
        reader->state = IN_EPILOGUE;
        *ret_taken = length;
        return SLUICE_OK;
    }
    if (!end)
        return length < HEADER_MAX ? SLUICE_OK : malformed("the header of a part is too long", err);
    *end = '\0';
    const char *padded = bytes + strspn(bytes, BLANKS);
    if (strlen(bytes) != (size_t)(end - bytes) || (*padded && strncmp(padded, "\r\n", 2) != 0))
        return malformed("a boundary is not followed by a header", err);
    reader->state = IN_CONTENT;
    *ret_taken = (size_t)(end - bytes) + 4;
    return begin_part(reader, bytes, err);
}

/* NOLINTNEXTLINE(misc-no-recursion): one level, see begin_part */
static sluice_status take_content(api_multipart *reader, char *bytes, size_t length, size_t *ret_taken,
                                  sluice_error *err)
{
    size_t size = strlen(reader->delimiter);
    const char *found = memmem(bytes, length, reader->delimiter, size);
    size_t content = found ? (size_t)(found - bytes) : length >= size ? length - size + 1 : 0;
    *ret_taken = content + (found ? size : 0);
    if (reader->nested)
        PF_TRY(api_multipart_add(reader->nested, bytes, content, err));
    else if (reader->state == IN_CONTENT && content > 0)
        PF_TRY(reader->sink.content(reader->sink.context, bytes, content, err));
    if (!found)
        return SLUICE_OK;
    if (reader->nested)
        PF_TRY(api_multipart_end(reader->nested, err));
    api_multipart_free(reader->nested);
    reader->nested = NULL;
    reader->state = IN_HEADER;
    return SLUICE_OK;
}

sluice_status api_multipart_open(const char *content_type, api_part_sink sink, api_multipart **ret_reader,
                                 sluice_error *err)
{
    char boundary[VALUE_BYTES];
    PF_TRY(get_parameter(content_type, "boundary", boundary, err));
    if (!*boundary || strlen(boundary) > BOUNDARY_MAX)
        return malformed("Content-Type has no boundary, or one that is too long", err);
    api_multipart *reader = calloc(1, sizeof *reader);
    if (!reader || pf_buffer_append(&reader->held, "\r\n", 2, err) != SLUICE_OK) { /* the first delimiter may lack it */
        free(reader);
        return pf_fail_memory(err);
    }
    reader->sink = sink;
    (void)snprintf(reader->delimiter, sizeof reader->delimiter, "\r\n--%.*s", (int)BOUNDARY_MAX, boundary);
    *ret_reader = reader;
    return SLUICE_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
sluice_status api_multipart_add(api_multipart *reader, const void *bytes, size_t length, sluice_error *err)
{
    pf_buffer *held = &reader->held;
    size_t done = 0;
    if (reader->state == IN_EPILOGUE)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(held, bytes, length, err));
    for (size_t taken = 1; taken > 0 && reader->state != IN_EPILOGUE; done += taken) {
        taken = 0;
        PF_TRY((reader->state == IN_HEADER ? take_header : take_content)(reader, (char *)held->data + done,
                                                                         held->length - done, &taken, err));
    }
    held->length -= done;
    memmove(held->data, held->data + done, held->length);
    return SLUICE_OK;
}

sluice_status api_multipart_end(const api_multipart *reader, sluice_error *err)
{
    return reader->state == IN_EPILOGUE ? SLUICE_OK : malformed("the closing boundary is missing", err);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
void api_multipart_free(api_multipart *reader)
{
    if (!reader)
        return;
    api_multipart_free(reader->nested);
    pf_buffer_free(&reader->held);
    free(reader);
}
