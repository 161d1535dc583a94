/*
 * Errors of statements (error.h).
 */
#include "query/error.h"
#include "platform/reason.h"
#include "platform/utf8_boundary.h"
#include "query/password.h"
#include "store/format/utf8.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define EXCERPT_BYTES 60 /* on each side of the caret */

sluice_status(qy_fail)(sluice_error *err, qy_error_class error_class, const char *detail, const char *fmt, ...)
{
    static const struct {
        const char *name;
        sluice_status status;
    } classes[] = {
#define CLASS_ROW(constant, name, status) {name, SLUICE_##status},
        QY_ERROR_CLASSES(CLASS_ROW)
#undef CLASS_ROW
    };
    const char *name = classes[error_class].name;
    char message[128], text[900]; /* leaves room for the excerpt */
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    size_t length = strlen(text);
    for (size_t at = 0, step; at < length; at += step) { /* a truncated value may end inside a character */
        step = st_utf8_sequence((const uint8_t *)text + at, length - at);
        if (step == 0)
            text[at++] = '?';
    }
    (void)snprintf(message, sizeof message, "%s: %s", name, detail);
    sluice_status status = pf_fail_private(err, classes[error_class].status, message, "%s: %s", name, text);
    pf_details(err, "{\"class\":\"%s\",\"detail\":\"%s\",\"phase\":\"runtime\"}", name, detail);
    return status;
}

static bool is_classified(const sluice_error *err)
{
    return pf_has_detail(err, "class", NULL);
}

void qy_mark_compile_time(sluice_error *err)
{
    char *phase = is_classified(err) ? strstr(err->details, "\"runtime\"") : NULL;
    if (phase)
        memcpy(phase + 1, "compile", 7);
}

void qy_locate(sluice_error *err, const char *statement, size_t length, size_t at)
{
    if (!statement || !is_classified(err) || pf_has_detail(err, "line", NULL))
        return;
    at = at < length ? at : length;
    size_t line = 1, column = 1, start = 0;
    for (size_t i = 0; i < at; i++) {
        column += !pf_utf8_is_continuation(statement[i]);
        if (statement[i] == '\n')
            line++, column = 1, start = i + 1;
    }
    if (at - start > EXCERPT_BYTES)
        for (start = at - EXCERPT_BYTES; start < at && pf_utf8_is_continuation(statement[start]);)
            start++;
    char excerpt[2 * EXCERPT_BYTES + 8];
    size_t used = 0;
    int indent = 0;
    length = qy_password_offset(statement, length);
    for (size_t i = start; i < length && i < at + EXCERPT_BYTES && statement[i] != '\n';) {
        size_t step = st_utf8_sequence((const uint8_t *)statement + i, length - i);
        bool printable = step > 0 && (uint8_t)statement[i] >= ' ';
        step = printable ? step : 1;
        memcpy(excerpt + used, printable ? statement + i : " ", step);
        indent += i < at;
        used += step, i += step;
    }
    size_t end = strlen(err->text);
    (void)snprintf(err->text + end, sizeof err->text - end, " (line %zu, column %zu)\n  %.*s\n  %*s^", line, column,
                   (int)used, excerpt, indent, "");
    end = strlen(err->details) - 1;
    (void)snprintf(err->details + end, PF_DETAILS_BYTES - end, ",\"line\":%zu,\"column\":%zu}", line, column);
}
