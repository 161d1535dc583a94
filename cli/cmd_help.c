/*
 * help: the commands and their options, as text and as the manual page sluice(1), both from the table of commands.
 */
#include "cli/help.h"
#include "cli/output.h"
#include "platform/check.h"
#include <stdio.h>
#include <string.h>

#define HELP_INDENT 32

#define WHAT_IT_IS "A crash-safe property-graph store in a local directory or on S3, written by many processes at once."
#define ABOUT_S3                                                                                                       \
    "For s3://BUCKET/PREFIX, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (or AWS_PROFILE), AWS_REGION, and for "   \
    "a\n"                                                                                                              \
    "server other than Amazon's AWS_ENDPOINT_URL. SLUICE_CACHE_DIR and SLUICE_CACHE_SIZE place and bound the cache."

static const struct {
    int status;
    const char *meaning;
} exits[] = {{0, "done"},
             {1, "failed"},
             {2, "usage"},
             {3, "conflict"},
             {4, "bad data"},
             {5, "recovery required"},
             {6, "corrupt"},
             {7, "unsupported"},
             {8, "not found or exists"},
             {9, "operation id reused"},
             {10, "no space or a limit"},
             {130, "interrupted"}};
#define EXITS (sizeof exits / sizeof exits[0])

#define OPTION_TEXT 128

static void option_text(const op_field *option, char ret_text[OPTION_TEXT])
{
    char letter[8] = "";
    if (option->letter)
        (void)snprintf(letter, sizeof letter, "-%c%s", option->letter, option->name ? ", " : "");
    (void)snprintf(ret_text, OPTION_TEXT, "%s%s%s%s%s", letter, option->name ? "--" : "",
                   option->name ? option->name : "", option->value ? " " : "", option->value ? option->value : "");
}

static sluice_status print_option(cli_run *run, const op_field *option, sluice_error *err)
{
    char left[OPTION_TEXT];
    option_text(option, left);
    if (strlen(left) > HELP_INDENT - 4) {
        PF_TRY(cli_print(run, err, "  %s\n", left));
        left[0] = '\0';
    }
    return cli_print(run, err, "  %-*s%s\n", HELP_INDENT - 2, left, option->help);
}

/* The command's options, with the everyday ones first. */
typedef struct option_list {
    op_field items[OP_FIELDS_MAX];
    uint32_t count, everyday_count;
} option_list;

static void list_options(const cli_command *command, option_list *list)
{
    list->count = cli_options(command, list->items);
    list->everyday_count = 0;
    for (const char *const *name = command->everyday; name && *name; name++) {
        op_field *next = &list->items[list->everyday_count++], *end = list->items + list->count, *found = next;
        while (found < end && (!found->name || strcmp(found->name, *name) != 0))
            found++;
        PF_ALWAYS(found < end);
        const op_field option = *found;
        memmove(next + 1, next, (size_t)(found - next) * sizeof *next);
        *next = option;
    }
}

sluice_status cli_print_help(cli_run *run, const cli_command *command, sluice_error *err)
{
    PF_TRY(cli_print(run, err, "usage: sluice %s%s%s\n\n%s\n\noptions:\n", command->name,
                     command->operands[0] ? " " : "", command->operands, command->summary));
    option_list options;
    list_options(command, &options);
    for (uint32_t i = 0; i < options.count; i++) {
        PF_TRY(print_option(run, &options.items[i], err));
        if (i + 1 == options.everyday_count)
            PF_TRY(cli_print(run, err, "\nmore options:\n"));
    }
    for (uint32_t i = 0; i < CLI_COMMON_OPTIONS; i++)
        PF_TRY(print_option(run, &cli_common_options[i], err));
    return SLUICE_OK;
}

/* ---- the manual page ---- */

/* Text as roff takes it for itself: dashes stay dashes, nothing is a request. */
static sluice_status print_roff(cli_run *run, const char *text, sluice_error *err)
{
    if (*text == '.' || *text == '\'')
        PF_TRY(cli_write(run, "\\&", 2, err));
    for (; *text; text++) {
        const char *as = *text == '-'    ? "\\-"
                         : *text == '\\' ? "\\e"
                         : *text == '"'  ? "\\(dq"
                         : *text == '\'' ? "\\(aq"
                                         : NULL;
        PF_TRY(as ? cli_write(run, as, strlen(as), err) : cli_write(run, text, 1, err));
    }
    return SLUICE_OK;
}

static sluice_status print_roff_line(cli_run *run, const char *before, const char *text, sluice_error *err)
{
    PF_TRY(cli_print(run, err, "%s", before));
    PF_TRY(print_roff(run, text, err));
    return cli_write(run, "\n", 1, err);
}

static sluice_status print_man_option(cli_run *run, const op_field *option, sluice_error *err)
{
    char left[OPTION_TEXT];
    option_text(option, left);
    PF_TRY(print_roff_line(run, ".TP\n.B ", left, err));
    return print_roff_line(run, "", option->help, err);
}

static sluice_status print_man(cli_run *run, sluice_error *err)
{
    PF_TRY(cli_print(run, err, ".TH SLUICE 1 \"\" \"sluice %s\" \"User Commands\"\n", SLUICE_VERSION));
    PF_TRY(cli_print(run, err,
                     ".SH NAME\nsluice \\- a crash\\-safe property\\-graph store\n"
                     ".SH SYNOPSIS\n.B sluice\n.I COMMAND\n\\&...\n.SH DESCRIPTION\n"));
    PF_TRY(print_roff_line(run, "", WHAT_IT_IS, err));
    PF_TRY(cli_print(run, err, "Options can appear anywhere after the command. Every command takes these:\n"));
    for (uint32_t i = 0; i < CLI_COMMON_OPTIONS; i++)
        PF_TRY(print_man_option(run, &cli_common_options[i], err));
    PF_TRY(cli_print(run, err, ".SH COMMANDS\n"));
    for (uint32_t i = 0; cli_commands[i]; i++) {
        const cli_command *command = cli_commands[i];
        PF_TRY(cli_print(run, err, ".SS \"sluice %s", command->name));
        PF_TRY(print_roff_line(run, command->operands[0] ? " " : "", command->operands, err));
        PF_TRY(print_roff_line(run, "", command->summary, err));
        option_list options;
        list_options(command, &options);
        for (uint32_t j = 0; j < options.count; j++)
            PF_TRY(print_man_option(run, &options.items[j], err));
    }
    PF_TRY(print_roff_line(run, ".SH ENVIRONMENT\n", ABOUT_S3, err));
    PF_TRY(cli_print(run, err, ".SH EXIT STATUS\n"));
    for (uint32_t i = 0; i < EXITS; i++) {
        PF_TRY(cli_print(run, err, ".TP\n.B %d\n", exits[i].status));
        PF_TRY(print_roff_line(run, "", exits[i].meaning, err));
    }
    return SLUICE_OK;
}

enum { HELP_MAN, HELP_OPTIONS };
static const op_field help_options[HELP_OPTIONS] = {
    [HELP_MAN] = {"man", 0, OP_FLAG, NULL, "print all help as man page source", 0},
};

static sluice_status run_help(cli_run *run, sluice_error *err)
{
    if (cli_option_value(run, HELP_MAN)->given)
        return print_man(run, err);
    if (run->arguments.operand_count > 0) {
        const cli_command *command = cli_find_command(run->arguments.operands[0]);
        return command ? cli_print_help(run, command, err) : cli_unknown_command(run->arguments.operands[0], err);
    }
    PF_TRY(cli_print(run, err, "usage: sluice COMMAND ...\n\n" WHAT_IT_IS "\n\ncommands:\n"));
    for (uint32_t i = 0; cli_commands[i]; i++)
        PF_TRY(cli_print(run, err, "  %-10s  %s\n", cli_commands[i]->name, cli_commands[i]->summary));
    PF_TRY(cli_print(run, err, "\n" ABOUT_S3 "\n\nRun sluice help COMMAND for details. Exit statuses:"));
    for (uint32_t i = 0; i < EXITS; i++)
        PF_TRY(cli_print(run, err, "%s%d %s",
                         i == 0    ? " "
                         : i == 5  ? ",\n"
                         : i == 10 ? ",\n"
                                   : ", ",
                         exits[i].status, exits[i].meaning));
    return cli_print(run, err, ".\n");
}

const cli_command cli_help = {.name = "help",
                              .operands = "[COMMAND]",
                              .summary = "List the commands, or show how to use one.",
                              .options = help_options,
                              .option_count = HELP_OPTIONS,
                              .most = 1,
                              .run = run_help};
