/*
 * Reads a script of the shell line by line, as UTF-8: a dump, or standard input that is no terminal. A line is returned as
 * soon as it has arrived, so a program can wait for each answer.
 */
#ifndef CLI_SHELL_SCRIPT_H
#define CLI_SHELL_SCRIPT_H

#include "platform/files/decode.h"
#include "platform/files/user_file.h"

typedef struct cli_script {
    pf_input *input;
    pf_decoder decoder;
    pf_buffer piece; /* of the decoded input */
    size_t taken;    /* of that piece */
    bool has_ended;
} cli_script;

/* `script` is zeroed, and must not move. `path` must outlive it. Fails like pf_input_open. */
sluice_status cli_script_open(const char *path, cli_script *script, sluice_error *err);
void cli_script_close(cli_script *script); /* also if it was never opened */
/* Appends one line with its newline, or nothing at the end. Fails like pf_decode, and with RESOURCE_LIMIT once `text` would
 * be longer than a statement may be. */
sluice_status cli_script_read_line(cli_script *script, pf_buffer *text, sluice_error *err);

#endif
