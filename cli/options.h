/*
 * The command line: words into options and operands.
 *
 *   --flag=VALUE, --flag VALUE, -f VALUE, -fVALUE; options may stand anywhere; "--" ends them; "-" is an operand, and
 * so is a word like -5 (no option is a digit). An option may be given once. Whatever is not understood is USAGE, with
 * the nearest right name as hint.
 *
 * Values are stored by the option's index in its table. Every command also takes --json and --help.
 */
#ifndef CLI_OPTIONS_H
#define CLI_OPTIONS_H

#include "ops/op.h"

typedef struct cli_arguments {
    op_value values[OP_FIELDS_MAX];
    const char **operands; /* points into a caller's array of as many as there are words */
    uint32_t operand_count;
    bool json, help;
} cli_arguments;

/* What every command takes besides its own options: --json and --help. */
#define CLI_COMMON_OPTIONS 2u
extern const op_field cli_common_options[CLI_COMMON_OPTIONS];
/* The i-th word that a OP_CHOICE (or the first operand of a command) may be: its length, 0 when there are fewer. */
size_t cli_choice(const char *choices, uint32_t which, const char **ret_word);

/* `operands` has room for `count` words. Only json and help are set when it fails. */
sluice_status cli_parse(const op_field *options, uint32_t option_count, char *const *words, uint32_t count,
                        const char **operands, cli_arguments *ret_arguments, sluice_error *err);

#endif
