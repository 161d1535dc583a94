/*
 * The form of a record (mutate_bind.h): one line with a JSON object, which has the members that its "op" takes and that identify a
 * row of its type.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/mutate/mutate_bind.h"
#include "platform/array.h"
#include "platform/reason.h"
#include "store/format/record_tree.h"
#include "store/schema/labels.h"
#include "store/schema/nearest.h"
#include <stdlib.h>
#include <string.h>

typedef enum member {
    M_OP,
    M_NODE,
    M_EDGE,
    M_KEY,
    M_FROM,
    M_TO,
    M_ROW_ID,
    M_SET,
    M_IF,
    M_DETACH,
    M_EQUALS,
    M_ABSENT,
    M_PRESENT,
    M_POINTS,
    MEMBERS
} member;
static const char *const members[MEMBERS] = {"op",  "node", "edge",   "key",    "from",   "to",      "_row_id",
                                             "set", "if",   "detach", "equals", "absent", "present", "points"};

#define ALSO(name) (1u << M_##name)
#define NAMING     (ALSO(OP) | ALSO(NODE) | ALSO(EDGE) | ALSO(KEY) | ALSO(FROM) | ALSO(TO))
static const struct {
    const char *name;
    unsigned takes;
} ops[] = {
    [MUT_INSERT] = {"insert", NAMING | ALSO(SET)},
    [MUT_UPSERT] = {"upsert", NAMING | ALSO(SET)},
    [MUT_UPDATE] = {"update", NAMING | ALSO(ROW_ID) | ALSO(SET) | ALSO(IF)},
    [MUT_DELETE] = {"delete", NAMING | ALSO(ROW_ID) | ALSO(IF) | ALSO(DETACH)},
    [MUT_ASSERT] = {"assert", NAMING | ALSO(ROW_ID) | ALSO(EQUALS) | ALSO(ABSENT) | ALSO(PRESENT)},
};

typedef struct reading {
    mut_job *job;
    uint32_t number;
    mut_written *record;
    const st_node *found[MEMBERS];
} reading;

static bool refuse(reading *r, const char *what)
{
    mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX, "%s", what);
    return false;
}

/* What is no member of a mutation is a slip, or a property that stands in the wrong place. */
static void hint_at_member(const reading *r, const st_node *node)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, node->name);
    for (unsigned i = 0; i < MEMBERS; i++)
        st_nearest_offer(&nearest, members[i]);
    if (nearest.best)
        mut_hint(r->job, "did you mean \"%s\"?", nearest.best);
    else
        mut_hint(r->job, "properties belong in \"set\", as in \"set\": {\"%.100s\": ...}", node->name);
}

static bool take_members(reading *r, const st_node *root)
{
    char shown[WK_SHOWN_ROOM];
    if (root->kind != ST_NODE_OBJECT) {
        refuse(r, "a mutation must be a JSON object");
        if (root->kind == ST_NODE_ARRAY)
            mut_hint(r->job, "the input is JSON Lines, not an array; `jq -c '.[]'` converts one");
        return false;
    }
    for (const st_node *node = root->first; node; node = node->next) {
        unsigned at = 0;
        while (at < MEMBERS && (members[at][0] != node->name[0] || strcmp(members[at], node->name) != 0))
            at++;
        if (at == MEMBERS) {
            mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX, "a mutation has no member %s",
                      wk_shown(node->name, node->name_length, shown));
            hint_at_member(r, node);
            return false;
        }
        r->found[at] = node;
    }
    return true;
}

static bool take_op(reading *r)
{
    const st_node *op = r->found[M_OP];
    char shown[WK_SHOWN_ROOM];
    if (!op || op->kind != ST_NODE_STRING)
        return refuse(r, "\"op\" must be insert, upsert, update, delete or assert");
    unsigned at = 0;
    while (at <= MUT_ASSERT && strcmp(ops[at].name, op->text) != 0)
        at++;
    if (at > MUT_ASSERT) {
        mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX,
                  "there is no op %s, only insert, upsert, update, delete, assert",
                  wk_shown(op->text, op->length, shown));
        return false;
    }
    r->record->op = (mut_op)at;
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (r->found[i] && i != M_POINTS && !(ops[at].takes & (1u << i))) {
            mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX, "%s takes no \"%s\"", ops[at].name, members[i]);
            return false;
        }
    }
    return true;
}

static bool take_name(reading *r)
{
    const st_node *name = r->found[M_NODE] ? r->found[M_NODE] : r->found[M_EDGE];
    if (!name || (r->found[M_NODE] && r->found[M_EDGE]) || name->kind != ST_NODE_STRING)
        return refuse(r, "exactly one of \"node\" and \"edge\" must give the type");
    r->record->name = name;
    r->record->is_edge = r->found[M_EDGE] != NULL;
    return true;
}

static bool take_flag(reading *r, member which, bool *ret_flag)
{
    const st_node *node = r->found[which];
    if (!node)
        return true;
    if (node->kind != ST_NODE_BOOL) {
        mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX, "\"%s\" must be true or false", members[which]);
        return false;
    }
    *ret_flag = node->boolean;
    return true;
}

static bool take_object(reading *r, member which, const st_node **ret_node)
{
    *ret_node = r->found[which];
    if (!*ret_node || (*ret_node)->kind == ST_NODE_OBJECT)
        return true;
    mut_fault(r->job, r->number, SLUICE_INPUT_SYNTAX, "\"%s\" must be an object of property names and values",
              members[which]);
    return false;
}

static bool check_shape(reading *r)
{
    mut_written *record = r->record;
    unsigned asked = (record->op == MUT_ASSERT && record->condition) + record->absent + record->present;

    if (record->op == MUT_UPDATE && (!record->set || record->set->count == 0))
        return refuse(r, "update needs \"set\" with at least one property");
    if (record->op == MUT_ASSERT && asked != 1)
        return refuse(r, "assert needs one of \"equals\", \"absent\": true, \"present\": true");
    if (record->detach && record->is_edge)
        return refuse(r, "\"detach\" is for nodes");
    if (!record->is_edge && (record->from || record->to))
        return refuse(r, "a node has no \"from\" and \"to\"");
    return true;
}

static bool understand(reading *r)
{
    mut_written *record = r->record;
    record->key = r->found[M_KEY];
    record->from = r->found[M_FROM];
    record->to = r->found[M_TO];
    record->row_id = r->found[M_ROW_ID];
    return take_object(r, M_SET, &record->set) &&
           take_object(r, record->op == MUT_ASSERT ? M_EQUALS : M_IF, &record->condition) &&
           take_flag(r, M_DETACH, &record->detach) && take_flag(r, M_ABSENT, &record->absent) &&
           take_flag(r, M_PRESENT, &record->present) && take_flag(r, M_POINTS, &record->points) && check_shape(r);
}

static bool is_blank(const char *text, size_t length)
{
    while (length > 0 && (*text == ' ' || *text == '\t' || *text == '\r'))
        text++, length--;
    return length == 0;
}

sluice_status mut_split(mut_text *text, sluice_error *err)
{
    size_t room = 0;
    uint32_t number = 0;
    text->count = 0;
    if (text->length > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a mutation has at most 1 GiB");
    for (size_t at = 0, length; at < text->length && text->count <= CO_MUTATE_RECORDS_MAX; at += length + 1) {
        const char *line = text->bytes + at, *end = memchr(line, '\n', text->length - at);
        length = end ? (size_t)(end - line) : text->length - at;
        number++;
        if (is_blank(line, length))
            continue;
        if (text->count + 1 >= room)
            PF_TRY(PF_RESIZE(text->lines, room = room ? room * 2 : 16, err));
        text->lines[++text->count] = (mut_line){(uint32_t)at, (uint32_t)length, number, 0, MUT_NOT_JOINED};
    }
    return SLUICE_OK;
}

sluice_status mut_parse(mut_job *job, uint32_t record, pf_arena *arena, mut_written *ret_given, sluice_error *err)
{
    const mut_line *line = &job->text->lines[record];
    const st_node *root = NULL;
    const char *problem = NULL;
    sluice_error parse_error; /* filled by whoever fails */

    *ret_given = (mut_written){0};
    const sluice_status status = st_record_tree_parse(job->text->bytes + line->offset, line->length, MUT_RECORD_VALUES,
                                                      arena, &root, &problem, &parse_error);
    if (status == SLUICE_INPUT_SYNTAX || status == SLUICE_RESOURCE_LIMIT) {
        mut_fault(job, record, status, "%s", problem ? problem : parse_error.text);
        if (status == SLUICE_INPUT_SYNTAX && job->fault_is_newest) {
            mut_hint(job, "the input is JSON Lines: each line is one complete object");
            job->fault.reason = PF_REASON_NOT_JSON_LINES;
        }
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = parse_error;
        return status;
    }
    reading r = {.job = job, .number = record, .record = ret_given};
    (void)(take_members(&r, root) && take_op(&r) && take_name(&r) && understand(&r));
    return SLUICE_OK;
}

/* ---- the members that identify a row ---- */

static bool refuse_identity(mut_job *job, const char *problem)
{
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "%s", problem);
    return false;
}

static bool holds_key(const st_type_def *type, const st_node *values)
{
    for (uint32_t i = 0; i < type->key_count; i++)
        if (!values || !st_node_member(values, type->properties[type->key[i]].name))
            return false;
    return true;
}

static bool refuse_unnamed(mut_job *job, const st_type_def *type)
{
    (void)refuse_identity(job, "\"key\" is missing");
    mut_hint(job, "\"key\" identifies the row, as in \"key\": 7%s",
             type->key_count > 1 ? "; a composite key is a list: [\"a\", 1]" : "");
    return false;
}

static bool refuse_keyless(mut_job *job, const st_type_def *type)
{
    char word[PF_WORD_BYTES];
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX,
              "%s has no key: its %s are named by \"_row_id\", as in \"_row_id\": 7", type->name,
              type->edge ? "edges" : "nodes");
    if (type->edge)
        mut_hint(job, "`sluice scan GRAPH %s --columns _row_id,from,to` shows them", pf_word(word, type->name));
    else
        mut_hint(job, "`sluice scan GRAPH %s` shows them", pf_word(word, type->name));
    return false;
}

/* A row is named by its key (perhaps among the values), its endpoints or its row id. One that is inserted may have no name. */
bool mut_check_identity(mut_job *job, const st_type_def *type, const mut_draft *draft, const st_node *values)
{
    const mut_written *given = &draft->given;
    const mut_op op = draft->binding.op;
    const bool has_key = (given->key && !draft->binding.keeps_name) || (draft->keys[MUT_OWN].bytes && !given->row_id);
    const bool has_ends = (given->from && given->to) || (draft->keys[MUT_FROM].bytes && draft->keys[MUT_TO].bytes);

    if (mut_is_keyless(type)) {
        if (op == MUT_UPSERT)
            return refuse_identity(job, "upsert finds rows by their key, and the type has none");
        if (op == MUT_INSERT && has_key)
            return refuse_identity(job, "the type has no key: the store gives each row an id");
        if (op == MUT_INSERT)
            return !type->edge || has_ends || refuse_identity(job, "an edge needs \"from\" and \"to\"");
        return (!given->from && !given->to && has_key != (given->row_id != NULL) && !(has_key && type->edge)) ||
               refuse_keyless(job, type);
    }
    if (given->row_id)
        return refuse_identity(job, "rows of this type are named by their key, not by \"_row_id\"");
    if (type->edge && !has_ends)
        return refuse_identity(job, "an edge is named by \"from\" and \"to\"");
    if (type->key_count == 0)
        return !has_key || refuse_identity(job, "edges of this type have no key other than their endpoints");
    if (op == MUT_INSERT && st_has_generated_key(type))
        return true;
    return has_key || (mut_op_creates(op) && holds_key(type, values)) || refuse_unnamed(job, type);
}
