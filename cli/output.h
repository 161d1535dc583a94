/*
 * What commands print: text and JSON. Everything goes through run->out and fails when standard output does.
 */
#ifndef CLI_OUTPUT_H
#define CLI_OUTPUT_H

#include "cli/command.h"
#include "ops/document.h"
#include "ops/output/text.h"

sluice_status cli_write(cli_run *run, const void *bytes, size_t length, sluice_error *err);
sluice_status cli_print(cli_run *run, sluice_error *err, const char *fmt, ...) PF_PRINTF(3, 4);
/* A document: cli_json_begin, st_json_* calls, cli_json_end (adds a newline and prints). */
typedef struct cli_json {
    pf_buffer buffer;
    st_json json;
} cli_json;
void cli_json_begin(cli_json *document);
sluice_status cli_json_end(cli_run *run, cli_json *document, sluice_error *err); /* frees it, in any case */
/* A member as text: "" when it is absent, or neither a string nor a number. */
const char *cli_node_text(const st_node *object, const char *name);

#endif
