/*
 * From parsed arguments to the request of an operation.
 */
#include "cli/command.h"
#include "platform/check.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <string.h>

static uint32_t find_option(const op_field *options, uint32_t count, const char *name)
{
    uint32_t i = 0;
    while (i < count && strcmp(options[i].name, name) != 0)
        i++;
    return i;
}

uint32_t cli_options(const cli_command *command, op_field ret_options[OP_FIELDS_MAX])
{
    uint32_t count = 0;
    for (; count < command->option_count; count++)
        ret_options[count] = command->options[count];
    for (uint32_t i = 0; i < CLI_FORMS_MAX && command->forms[i].op; i++) {
        for (const op_field *field = command->forms[i].op->fields; field->name; field++) {
            if (field->traits & OP_OPERAND || field->kind == OP_CONTENT ||
                find_option(ret_options, count, field->name) < count)
                continue;
            PF_ALWAYS(count < OP_FIELDS_MAX);
            ret_options[count++] = *field;
        }
    }
    return count;
}

const op_value *cli_option_named(const cli_run *run, const char *name)
{
    uint32_t index = find_option(run->options, run->option_count, name);
    PF_ALWAYS(index < run->option_count);
    return cli_option_value(run, index);
}

static sluice_status unknown_verb(const cli_run *run, sluice_error *err)
{
    const cli_command *command = run->command;
    char verbs[64], safe[64], *rest = verbs;
    st_nearest nearest;
    (void)snprintf(verbs, sizeof verbs, "%.*s", (int)strcspn(command->operands, " "), command->operands);
    st_nearest_begin(&nearest, run->arguments.operands[0]);
    while (rest)
        st_nearest_offer(&nearest, strsep(&rest, "|"));
    (void)snprintf(safe, sizeof safe, "unknown subcommand of %s", command->name);
    pf_fail_private(err, SLUICE_USAGE, safe, "unknown command \"%s %s\"", command->name, run->arguments.operands[0]);
    if (nearest.best)
        pf_hint(err, "did you mean %s %s?", command->name, nearest.best);
    else
        pf_hint(err, "usage: sluice %s %s", command->name, command->operands);
    return SLUICE_USAGE;
}

static const cli_form *choose_form(const cli_run *run)
{
    const cli_form *forms = run->command->forms, *chosen = NULL;
    for (uint32_t i = 0; i < CLI_FORMS_MAX && forms[i].op; i++)
        if ((!forms[i].op->verb || strcmp(forms[i].op->verb, run->arguments.operands[0]) == 0) &&
            (!forms[i].flag || cli_option_named(run, forms[i].flag)->given))
            chosen = &forms[i];
    return chosen;
}

static sluice_status hint_at_usage(const cli_run *run, sluice_error *err)
{
    if (run->form->operands)
        pf_hint(err, "usage: sluice %s %s %s", run->command->name, run->form->op->verb, run->form->operands);
    return SLUICE_USAGE;
}

static sluice_status refuse_option(const cli_run *run, const char *name, sluice_error *err)
{
    const cli_form *other = run->command->forms;
    while (op_field_index(other->op, name) < 0)
        other++;
    if (other->flag)
        pf_fail(err, SLUICE_USAGE, "--%s requires --%s", name, other->flag);
    else
        pf_fail(err, SLUICE_USAGE, "--%s requires %s %s", name, other->op->name,
                other->op->verb ? other->op->verb : "alone");
    return hint_at_usage(run, err);
}

static sluice_status bind_operands(cli_run *run, sluice_error *err)
{
    const op_def *op = run->call.op;
    uint32_t next = op->verb != NULL, count = run->arguments.operand_count;
    const bool is_replaced = run->form->instead && cli_option_named(run, run->form->instead)->given;
    bool missing = false;
    run->call.path = run->graph = run->arguments.operands[next++];
    for (uint32_t i = 0; op->fields[i].name; i++) {
        if (!(op->fields[i].traits & OP_OPERAND))
            continue;
        missing |= next == count && op->verb && !is_replaced;
        while (next < count && op->fields[i].kind == OP_LIST)
            PF_TRY(op_append(&run->call.values[i], run->arguments.operands[next++], err));
        if (next < count)
            PF_TRY(op_parse_value(&op->fields[i], run->arguments.operands[next++], &run->call.values[i], err));
    }
    if (next == count && !missing)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "%s: %s", op->name, missing ? "missing arguments" : "too many arguments");
    return hint_at_usage(run, err);
}

sluice_status cli_bind(cli_run *run, sluice_error *err)
{
    run->form = choose_form(run);
    if (!run->form)
        return unknown_verb(run, err);
    run->call.op = run->form->op;
    PF_TRY(bind_operands(run, err));
    for (uint32_t i = run->command->option_count; i < run->option_count; i++) {
        op_value *value = &run->arguments.values[i];
        int index = op_field_index(run->call.op, run->options[i].name);
        if (index >= 0) {
            run->call.values[index] = *value;
            value->items = NULL; /* now the call's */
        } else if (value->given && !run->form->lenient) {
            return refuse_option(run, run->options[i].name, err);
        }
    }
    return run->command->run ? run->command->run(run, err) : SLUICE_OK;
}
