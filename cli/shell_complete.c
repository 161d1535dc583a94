/*
 * Completion in the shell: labels after a colon, properties after a dot, and otherwise keywords, labels, types and properties.
 *
 * The schema is read at each request, because a statement or another process may just have added to it.
 */
#include "cli/hosted.h"
#include "cli/shell.h"
#include "ops/document.h"
#include "ops/table.h"
#include <ctype.h>
#include <errno.h>
#include <strings.h>

#define KEYWORDS                                                                                                       \
    "AND ASCENDING CALL CASE CONSTRAINT CONTAINS CREATE DELETE DESCENDING DETACH DISTINCT ELSE END ENDS EXISTS "       \
    "EXPLAIN FOREACH FROM GROUP INDEX JOIN LIMIT MATCH MERGE NOT NULL OPTIONAL ORDER PROFILE REMOVE REQUIRE RETURN "   \
    "SELECT "                                                                                                          \
    "SET SHOW SKIP STARTS THEN UNION UNIQUE UNWIND WHEN WHERE WITH YIELD"

typedef struct completion {
    const char *typed;
    char before; /* the byte before it */
    pf_buffer *words;
    bool excludes[2]; /* the labels of nodes, and of edges */
} completion;

static int keep_output(void *context, const void *bytes, size_t length)
{
    return pf_buffer_append(context, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

sluice_status cli_shell_capture(const cli_shell_state *shell, const op_call *call, pf_buffer *text, sluice_error *err)
{
    cli_run run = {.graph = shell->run->graph, .call = *call};
    run.call.path = run.graph;
    op_set_text(&run.call, "branch", shell->settings[SHELL_BRANCH]);
    op_set_text(&run.call, "at", shell->settings[SHELL_AT]);
    PF_TRY(pf_output_open_sink(keep_output, text, &run.out, err));
    run.call.out = run.out;
    const sluice_status status = cli_dispatch(&run, err);
    const sluice_status closed = pf_output_close(run.out, false, status == SLUICE_OK ? err : NULL);
    return status == SLUICE_OK ? closed : status;
}

sluice_status cli_shell_schema(const cli_shell_state *shell, op_document_fn *each, void *context, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = cli_shell_capture(shell, &(op_call){.op = &op_schema_show_def}, &text, err);
    if (status == SLUICE_OK && each)
        status = op_with_document(text.data, text.length, each, context, err);
    pf_buffer_free(&text);
    return status;
}

static bool is_word_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c >= 0x80;
}

/* Offers a word once, if it continues what was typed and needs no quotes. Without memory it is left out. */
static void offer(const completion *c, const char *word, size_t length)
{
    const char *words = (const char *)c->words->data;
    if (length < strlen(c->typed) || strncasecmp(word, c->typed, strlen(c->typed)) != 0 || word[0] == '_')
        return;
    for (size_t i = word[0] == ':' && c->typed[0] == ':'; i < length; i++)
        if (!is_word_byte(word[i]))
            return;
    for (size_t at = 0; at < c->words->length; at += strlen(words + at) + 1)
        if (strlen(words + at) == length && memcmp(words + at, word, length) == 0)
            return;
    if (pf_buffer_reserve(c->words, length + 1, NULL) == SLUICE_OK) {
        (void)pf_buffer_append(c->words, word, length, NULL);
        (void)pf_buffer_append(c->words, "", 1, NULL);
    }
}

static void offer_each(const completion *c, const char *list)
{
    for (const char *word = list; *word; word += strspn(word, " ")) {
        size_t length = strcspn(word, " ");
        offer(c, word, length);
        word += length;
    }
}

static void offer_labels(const completion *c, const st_node *type)
{
    const st_node *one = op_member(type, "label");
    if (one)
        offer(c, one->text, one->length);
    else if (!op_member(type, "labels") && !op_member(type, "shared"))
        offer(c, type->name, type->name_length);
    for (int other = 0; other < 2; other++)
        for (const st_node *label = op_member_first(type, other ? "other_labels" : "labels"); label;
             label = label->next)
            offer(c, label->text, label->length);
}

static sluice_status offer_schema(void *context, const st_node *schema, sluice_error *err)
{
    const completion *c = context;
    const bool labels = c->before == ':' || c->before == '|';
    (void)err;
    for (const st_node *each = op_member_first(schema, "shared_labels"); each && c->before != '.' && !c->excludes[1];
         each = each->next)
        offer(c, each->text, each->length);
    for (int edges = 0; edges < 2; edges++)
        for (const st_node *type = op_member_first(schema, edges ? "edges" : "nodes"); type; type = type->next) {
            if (c->before != '.' && !c->excludes[edges])
                offer_labels(c, type);
            if (!labels && c->before != '.')
                offer(c, type->name, type->name_length);
            for (const st_node *each = labels ? NULL : op_member_first(type, "properties"); each; each = each->next)
                offer(c, each->name, each->name_length);
        }
    return SLUICE_OK;
}

/* After "(a:B|" only a node's label can follow, and after "-[r:" only a relationship type. */
static void find_element(completion *c, const char *line, const char *at)
{
    while (at > line && (is_word_byte(at[-1]) || strchr(":|&!`", at[-1])))
        at--;
    while (at > line && at[-1] == ' ')
        at--;
    c->excludes[0] = at > line + 1 && at[-1] == '[' && at[-2] == '-';
    c->excludes[1] = at > line && at[-1] == '(';
}

void cli_shell_complete(void *context, const char *line, size_t *ret_length, pf_buffer *words)
{
    const char *typed = line + strlen(line);
    while (typed > line && is_word_byte(typed[-1]))
        typed--;
    bool is_command = typed == line + 1 && line[0] == ':';
    completion c = {is_command ? line : typed, typed > line ? typed[-1] : ' ', words, {false, false}};
    *ret_length = strlen(c.typed);
    if (is_command) {
        offer_each(&c, SHELL_COMMANDS);
        return;
    }
    if (strchr(":|", c.before))
        find_element(&c, line, typed);
    if (!strchr(":|.", c.before))
        offer_each(&c, KEYWORDS);
    (void)cli_shell_schema(context, offer_schema, &c, NULL); /* the next statement reports what is wrong */
}
