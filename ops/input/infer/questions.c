/*
 * Asks all questions of an import in one run.
 *
 * Inference runs in rounds. A step records each question with an answer, and the next round runs as if the user had
 * given those answers, until a round assumes nothing new. So a command without placeholders has passed inference.
 * Questions about header rows and delimiters precede the rounds, which go on with a guess and ask nothing else about
 * those files.
 * An import succeeds only if no question was recorded; assumptions without one are decisions, and are reported.
 */
#include "ops/input/infer/questions.h"
#include "platform/files/path.h"

#define ROUNDS_MAX 256u

static const char placeholder[] = "CHOICE"; /* for a delimiter or --header */

typedef struct question {
    struct question *next;
    const char *file; /* NULL: a failure that ended the rounds */
    sluice_error error;
} question;

typedef struct decision {
    struct decision *next;
    const char *type, *line;
} decision;

typedef struct imp_inquiry {
    op_value shown[OP_FIELDS_MAX]; /* the request, with the answers for the command */
    op_value added[OP_FIELDS_MAX]; /* those answers alone */
    question *questions;
    decision *decisions;
    bool revised, has_blanks;
    bool muted; /* the last question rested on a guess, so its answers are not shown */
} imp_inquiry;

static sluice_status add_question(imp_job *job, const char *file, const sluice_error *error, sluice_error *err)
{
    question **at = &job->inquiry->questions;

    for (; *at; at = &(*at)->next)
        if (strcmp((*at)->error.text, error->text) == 0) /* of an earlier round */
            return SLUICE_OK;
    IMP_NEW(job, *at, 1);
    **at = (question){.file = file, .error = *error};
    return SLUICE_OK;
}

sluice_status imp_ask(imp_job *job, const imp_table *table, uint64_t line, sluice_status code, const char *hint,
                      sluice_error *err, const char *fmt, ...)
{
    sluice_error error = {0};
    va_list args;

    PF_TRY(imp_need_all_rows(job, err));
    va_start(args, fmt);
    const char *text = pf_arena_vformat(&job->arena, fmt, args);
    va_end(args);
    if (!text)
        return pf_fail_memory(err);
    if (job->inquiry && (job->inquiry->muted = table->doubt != NULL))
        return SLUICE_OK;
    sluice_status status = imp_fail(table, line, code, hint, job->inquiry ? &error : err, "%s", text);
    return job->inquiry ? add_question(job, table->given.path, &error, err) : status;
}

static sluice_status set_value(imp_job *job, op_value *value, const char *type, const char *text, sluice_error *err)
{
    const op_value old = *value;

    *value = (op_value){.given = true, .text = type ? NULL : text, .number = !text};
    if (type) {
        const char *item = imp_format(job, "%s=%s", type, text);
        IMP_NEW(job, value->items, old.number + 1);
        for (uint64_t i = 0; i < old.number; i++)
            if (strncmp(old.items[i], item, strlen(type) + 1) != 0)
                value->items[value->number++] = old.items[i];
        value->items[value->number++] = item;
    }
    return SLUICE_OK;
}

sluice_status imp_answer(imp_job *job, imp_answer_kind kind, const char *field, const char *type, const char *value,
                         sluice_error *err)
{
    imp_inquiry *inquiry = job->inquiry;
    int index = op_field_index(job->call->op, field);

    if (!inquiry || index < 0)
        return SLUICE_OK;
    inquiry->has_blanks |= kind == IMP_BLANK && !inquiry->muted;
    if (kind & IMP_BLANK && !inquiry->muted) {
        PF_TRY(set_value(job, &inquiry->shown[index], type, value, err));
        PF_TRY(set_value(job, &inquiry->added[index], type, value, err));
    }
    return kind & IMP_ASSUMED ? imp_assume(job, field, type, value, &inquiry->revised, err) : SLUICE_OK;
}

const char *imp_or_skip(const imp_job *job)
{
    return job->options.mode == CO_LOAD_SYNC ? "" : ", or --on-error skip to skip such edges";
}

sluice_status imp_end_step(const imp_job *job, sluice_error *err)
{
    return job->inquiry && job->inquiry->revised
               ? pf_fail(err, SLUICE_USAGE, "the inputs raise too many questions: import them in parts")
               : SLUICE_OK;
}

sluice_status imp_require_answers(const imp_job *job, sluice_error *err)
{
    PF_TRY(imp_end_step(job, err));
    if (!job->inquiry || !job->inquiry->questions)
        return SLUICE_OK;
    if (err)
        *err = job->inquiry->questions->error;
    return job->inquiry->questions->error.code;
}

sluice_status imp_note_decision(imp_job *job, const char *type, const char *line, sluice_error *err)
{
    decision **at = &job->inquiry->decisions;

    while (*at)
        at = &(*at)->next;
    IMP_NEW(job, *at, 1);
    **at = (decision){.type = type, .line = line};
    return SLUICE_OK;
}

bool imp_has_decision(const imp_job *job, const char *type)
{
    IMP_EACH (const decision, made, job->inquiry->decisions)
        if (strcmp(made->type, type) == 0)
            return true;
    return false;
}

void imp_report_decisions(imp_job *job)
{
    IMP_EACH (const decision, made, job->inquiry ? job->inquiry->decisions : NULL)
        op_on_info(job->call, made->line);
}

/* ---- the command ---- */

/* One word of a shell, of any length. The command line fills in " GRAPH", so the user's own text must not spell it. */
static sluice_status put_word(pf_buffer *line, const char *word, sluice_error *err)
{
    static const char harmless[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-:,=";
    bool plain = word[0] && word[0] != '=' && !word[strspn(word, harmless)] && strncmp(word, "GRAPH", 5) != 0;

    PF_TRY(pf_buffer_append_text(line, plain ? " " : " '", err));
    for (const char *at = word; *at; at++)
        if (*at == '\'' || strncmp(at, " GRAPH", 6) == 0)
            PF_TRY(pf_buffer_append_text(line, *at == ' ' ? " ''" : "'\\''", err));
        else
            PF_TRY(pf_buffer_append(line, at, 1, err));
    return pf_buffer_append_text(line, plain ? "" : "'", err);
}

static const char *value_text(imp_job *job, const op_field *field, const op_value *value)
{
    const char *choice = field->value;
    char id[PF_ID_TEXT];

    if (value->text == placeholder)
        return placeholder;
    switch (field->kind) {
    case OP_NUMBER:
    case OP_SIZE:
        return imp_format(job, "%llu", (unsigned long long)value->number);
    case OP_BYTE:
        return value->number == '\t' ? "tab" : imp_format(job, "%c", (char)value->number);
    case OP_ID:
        pf_id_text(&value->id, id);
        return imp_format(job, "%s", id);
    case OP_CHOICE:
        for (uint64_t i = 0; i < value->number; i++)
            choice += strcspn(choice, "|") + 1;
        return imp_format(job, "%.*s", (int)strcspn(choice, "|"), choice);
    case OP_FLAG:
    case OP_TEXT:
    case OP_LIST:
    case OP_CONTENT:
        break;
    }
    return value->text;
}

/* A suggested command must not repeat what a host has added to the request. */
static bool is_set_by_host(const op_call *call, const op_field *field)
{
    if (strcmp(field->name, "op-id") == 0)
        return call->has_generated_id;
    return call->hosted && (strcmp(field->name, "workers") == 0 || strcmp(field->name, "memory") == 0);
}

static sluice_status put_values(imp_job *job, const op_value *values, bool operands, pf_buffer *line, sluice_error *err)
{
    for (const op_field *field = job->call->op->fields; field->name; field++, values++) {
        if (!values->given || field->kind == OP_CONTENT || ((field->traits & OP_OPERAND) != 0) != operands)
            continue;
        if (is_set_by_host(job->call, field))
            continue;
        for (uint64_t i = 0; i < (field->kind == OP_LIST ? values->number : 1); i++) {
            const char *word = field->kind == OP_LIST ? values->items[i] : value_text(job, field, values);
            if (!operands)
                PF_TRY(pf_buffer_append_format(line, err, " --%s", field->name));
            if (field->kind != OP_FLAG)
                PF_TRY(
                    put_word(line, operands && word[0] == '-' && word[1] ? imp_format(job, "./%s", word) : word, err));
        }
    }
    return SLUICE_OK;
}

/* The arguments after GRAPH; "" if `values` has none. */
static const char *arguments(imp_job *job, const op_value *values)
{
    pf_buffer line = {0};

    if (put_values(job, values, true, &line, NULL) != SLUICE_OK ||
        put_values(job, values, false, &line, NULL) != SLUICE_OK)
        job->arena.failed = true;
    const char *text = line.length ? imp_format(job, "%.*s", (int)line.length, (const char *)line.data) : "";
    pf_buffer_free(&line);
    return text;
}

/* A hint has little room: what does not fit becomes a note. op_spell_error turns the command into arguments. */
static void hint_at_command(imp_job *job, const char *advice, sluice_error *err)
{
    const imp_inquiry *inquiry = job->inquiry;
    const char *verb = inquiry->has_blanks ? "fill in the capitals of" : "try";
    const char *added = arguments(job, inquiry->added), *all = arguments(job, inquiry->shown);
    const char *command = imp_format(job, "%s `sluice import GRAPH%s`", verb, all);
    char graph[PF_WORD_BYTES];

    if (!added[0])
        return;
    if (advice[0] && strlen(advice) + strlen(command) + 2 < sizeof err->hint) {
        pf_hint(err, "%s", imp_format(job, "%s; %s", advice, command));
        return;
    }
    if (advice[0])
        op_note(job->call, "%s", advice);
    if (strlen(command) >= sizeof err->hint) {
        op_note(job->call, "%s `sluice import %s%s`", verb,
                job->call->hosted ? "GRAPH" : pf_word(graph, job->call->path), all);
        command =
            imp_format(job, "%s the command above, which adds to yours: `sluice import GRAPH ...%s`", verb, added);
    }
    pf_hint(err, "%s", strlen(command) < sizeof err->hint ? command : imp_format(job, "%s the command above", verb));
}

/* The error is that of the first question. */
static sluice_status refuse(imp_job *job, sluice_error *err)
{
    const question *first = job->inquiry->questions;
    const char *files = "", *last = "";
    uint32_t count = 0;

    job->inquiry->muted = false;
    for (const imp_table *table = job->tables; first->next && table < job->tables + job->table_count; table++)
        if (table->doubt)
            PF_TRY(imp_answer(job, IMP_BLANK, table->doubted, NULL, placeholder, err));
    IMP_EACH (const question, q, first->next ? first : NULL) {
        op_note(job->call, "question %u: %s%s%s", ++count, q->error.text, q->error.hint[0] ? "; " : "", q->error.hint);
        if (q != first && q->file && strcmp(q->file, last) != 0 && strlen(files) < sizeof err->text)
            files = imp_format(job, "%s%s%s", files, files[0] ? ", " : " about ", pf_path_name(last = q->file));
    }
    if (!err)
        return first->error.code;
    *err = first->error;
    if (count)
        (void)snprintf(
            err->text, sizeof err->text, "%s",
            imp_format(job, "%s; and %u more question%s%s", first->error.text, count - 1, count > 2 ? "s" : "", files));
    hint_at_command(job, count ? "" : first->error.hint, err);
    return job->arena.failed ? pf_fail_memory(err) : err->code;
}

/* As node types, they would silently split every node in two. */
static sluice_status check_placeholders(const imp_job *job, sluice_error *err)
{
    IMP_EACH_CHOICE (choice, job, "endpoints")
        if (strstr(choice->item, "=FROM_TYPE") || strstr(choice->item, ",TO_TYPE"))
            return pf_fail_private(err, SLUICE_USAGE, "an option has a placeholder",
                                   "--endpoints %s: replace FROM_TYPE and TO_TYPE with node types; use the same name "
                                   "twice if both columns hold the same kind of node",
                                   choice->item);
    return SLUICE_OK;
}

sluice_status imp_decide(imp_job *job, bool sample, sluice_error *err)
{
    sluice_error error = {0};
    sluice_status status;
    uint32_t rounds = 0;

    IMP_NEW(job, job->inquiry, 1);
    imp_forget_guesses(job);
    memcpy(job->inquiry->shown, job->call->values, sizeof job->call->values);
    PF_TRY(check_placeholders(job, err));
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (table->doubt)
            PF_TRY(add_question(job, table->given.path, table->doubt, err));
    bool guessing = job->inquiry->questions != NULL;
    do {
        job->inquiry->revised = false;
        pf_error_clear(&error);
        status = imp_infer(job, sample && !guessing, &error);
    } while (job->inquiry->revised && ++rounds < ROUNDS_MAX && status != SLUICE_CANCELLED);
    bool of_input = status == SLUICE_USAGE || sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX);
    if (job->inquiry->questions && of_input && !guessing) /* the guess may be its cause */
        PF_TRY(add_question(job, NULL, &error, err));
    if (job->inquiry->questions && (of_input || status == SLUICE_OK))
        return refuse(job, err);
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}
