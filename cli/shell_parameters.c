/*
 * The shell's :param. It keeps parameters as --param takes them. The forms of cypher-shell have expressions, which a
 * read evaluates once, outside any transaction.
 */
#include "cli/output.h"
#include "cli/shell.h"
#include <ctype.h>

#define BLANKS " \t"
#define SPACES " \t\r\n"

/* Replaces the parameter of the same name. */
static sluice_status keep(cli_shell_state *shell, const char *parameter, sluice_error *err)
{
    size_t length = strcspn(parameter, ":="), at = 0;
    while (at < shell->parameters.count && (strcspn(shell->parameters.items[at], ":=") != length ||
                                            strncmp(shell->parameters.items[at], parameter, length) != 0))
        at++;
    PF_TRY(PF_ARRAY_RESERVE(&shell->parameters, shell->parameters.count + 1, err));
    char *copy = strdup(parameter);
    if (!copy)
        return pf_fail_memory(err);
    if (at < shell->parameters.count)
        free(shell->parameters.items[at]);
    shell->parameters.count += at == shell->parameters.count;
    shell->parameters.items[at] = copy;
    return SLUICE_OK;
}

static sluice_status keep_value(cli_shell_state *shell, const char *name, const char *json, sluice_error *err)
{
    pf_buffer parameter = {0};
    sluice_status status = op_query_format_parameter(name, json, &parameter, err);
    if (status == SLUICE_OK)
        status = keep(shell, (const char *)parameter.data, err);
    pf_buffer_free(&parameter);
    return status;
}

/* Between the line of the columns and that of the summary, each line is ["NAME",VALUE]. */
static sluice_status keep_rows(cli_shell_state *shell, char *lines, sluice_error *err)
{
    strsep(&lines, "\n");
    for (char *row; (row = strsep(&lines, "\n")) && strncmp(row, "[\"", 2) == 0;) {
        char *name = row + 2;
        const size_t length = strcspn(name, "\"\\:=");
        if (length == 0 || strncmp(name + length, "\",", 2) != 0)
            return pf_fail(err, SLUICE_USAGE, ":param needs a name without \", \\, : or =");
        row[strlen(row) - 1] = '\0';
        name[length] = '\0';
        PF_TRY(keep_value(shell, name, name + length + 2, err));
    }
    return SLUICE_OK;
}

/* Without a name, the expression is a map of parameters. */
static sluice_status evaluate(cli_shell_state *shell, const char *name, int length, const char *expression,
                              sluice_error *err)
{
    op_call call = {.op = &op_query_def};
    pf_buffer text = {0}, rows = {0};
    sluice_status status;
    PF_GOTO(status, done,
            pf_buffer_append_format(&text, err, "WITH %s%.*s%s%s\n%s AS m UNWIND keys(m) AS k RETURN k, m[k]%c",
                                    length ? "{`" : "", length, name, length ? "`: " : "", expression,
                                    length ? "}" : "", '\0'));
    op_set_text(&call, "query", (const char *)text.data);
    if (shell->parameters.count > 0 && strchr(expression, '$'))
        *op_set(&call, "param") =
            (op_value){.given = true, .items = (void *)shell->parameters.items, .number = shell->parameters.count};
    PF_GOTO(status, done,
            op_parse_value(&call.op->fields[op_field_index(call.op, "format")], "typed", op_set(&call, "format"), err));
    PF_GOTO(status, done, cli_shell_capture(shell, &call, &rows, err));
    PF_GOTO(status, done, pf_buffer_append(&rows, "", 1, err));
    status = keep_rows(shell, (char *)rows.data, err);
done:
    pf_buffer_free(&text);
    pf_buffer_free(&rows);
    return status;
}

/* The expression of NAME => EXPRESSION or NAME: EXPRESSION, or the map; otherwise NULL. */
static const char *find_expression(const char *argument, const char **ret_name, int *ret_length)
{
    argument += strspn(argument, BLANKS);
    const bool quoted = *argument == '`';
    *ret_name = argument + quoted;
    *ret_length = (int)strcspn(*ret_name, quoted ? "`\r\n" : BLANKS "\r\n:=${");
    const char *rest = *ret_name + *ret_length;
    if (*ret_length == 0)
        return *argument == '{' ? argument : NULL;
    rest += strspn(rest, BLANKS "`");
    return strncmp(rest, "=>", 2) == 0 || strncmp(rest, ": ", 2) == 0 ? rest + 2 : NULL;
}

bool cli_shell_param_is_expression(const char *argument)
{
    return find_expression(argument, &(const char *){NULL}, &(int){0}) != NULL;
}

static bool is_plain_name(const char *name, int length)
{
    for (int i = 0; i < length; i++)
        if (!isalnum((unsigned char)name[i]) && name[i] != '_')
            return false;
    return length > 0 && !isdigit((unsigned char)name[0]);
}

sluice_status cli_shell_param_literal(cli_shell_state *shell, const char *argument, bool *ret_is_set, sluice_error *err)
{
    pf_buffer parameter = {0};
    const char *name, *rest = NULL;
    int length;
    sluice_status status;
    const bool is_map = *argument == '{';
    const char *expression = find_expression(argument + is_map, &name, &length);
    *ret_is_set = false;
    if (!expression || !is_plain_name(name, length) || (is_map && (name[-1] == '`' || name[length] != ':')))
        return SLUICE_OK;
    PF_GOTO(status, done, pf_buffer_append_format(&parameter, err, "%.*s=", length, name));
    PF_GOTO(status, done, op_dump_translate_literal(expression, &parameter, &rest, err));
    if (!rest || (is_map && *rest++ != '}') || rest[strspn(rest, SPACES ";")])
        goto done;
    PF_GOTO(status, done, pf_buffer_append(&parameter, "", 1, err));
    PF_GOTO(status, done, keep(shell, (const char *)parameter.data, err));
    *ret_is_set = true;
done:
    pf_buffer_free(&parameter);
    return status;
}

sluice_status cli_shell_param(cli_shell_state *shell, const char *argument, sluice_error *err)
{
    int length;
    const char *name, *expression = find_expression(argument, &name, &length), *rest = name + length;
    if (!*argument || strcmp(argument, "list") == 0) {
        for (size_t i = 0; i < shell->parameters.count; i++)
            PF_TRY(cli_print(shell->run, err, "%s\n", shell->parameters.items[i]));
        return SLUICE_OK;
    }
    if (strcmp(argument, "clear") == 0) {
        while (shell->parameters.count > 0)
            free(shell->parameters.items[--shell->parameters.count]);
        return SLUICE_OK;
    }
    if (expression) {
        bool is_set = false;
        PF_TRY(cli_shell_param_literal(shell, argument, &is_set, err));
        return is_set ? SLUICE_OK : evaluate(shell, name, length, expression, err);
    }
    if (length == 0 || !strchr(rest, '=') || (*rest != '=' && *rest != ':'))
        return pf_fail(err, SLUICE_USAGE,
                       ":param needs NAME => EXPRESSION, or NAME=VALUE without $ or spaces around the name");
    const bool is_quoted = strncmp(rest, "='", 2) == 0 && rest[2] && rest[strlen(rest) - 1] == '\'';
    shell->has_unparsed_parameter |= !is_quoted;
    return is_quoted ? evaluate(shell, name, length, rest + 1, err) : keep(shell, argument, err);
}
