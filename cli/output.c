/*
 * Printing (see cli/output.h).
 */
#include "cli/output.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

sluice_status cli_write(cli_run *run, const void *bytes, size_t length, sluice_error *err)
{
    return pf_output_write(run->out, bytes, length, err);
}

sluice_status cli_print(cli_run *run, sluice_error *err, const char *fmt, ...)
{
    va_list args;
    char *text = NULL;
    va_start(args, fmt);
    int length = vasprintf(&text, fmt, args);
    va_end(args);
    if (length < 0)
        return pf_fail_memory(err);
    sluice_status status = cli_write(run, text, (size_t)length, err);
    free(text);
    return status;
}

void cli_json_begin(cli_json *document)
{
    document->buffer = (pf_buffer){0};
    st_json_begin(&document->json, &document->buffer);
}

sluice_status cli_json_end(cli_run *run, cli_json *document, sluice_error *err)
{
    sluice_status status = st_json_end(&document->json, true, err);
    if (status == SLUICE_OK)
        status = cli_write(run, document->buffer.data, document->buffer.length, err);
    pf_buffer_free(&document->buffer);
    return status;
}

const char *cli_node_text(const st_node *object, const char *name)
{
    const char *text = op_member_text(object, name);
    return text ? text : "";
}
