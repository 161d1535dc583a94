/*
 * Reads a plan (docs/guides/importing.md): the options of its inputs, its schema and its mappings. Unknown members are errors.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/value_formats.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "platform/files/path.h"
#include "store/schema/extra.h"
#include "store/schema/placement.h"
#include "store/schema/points.h"
#include "store/schema/rules.h"
#include <inttypes.h>

typedef enum option_kind { OPTION_BYTE, OPTION_FLAG, OPTION_TEXT, OPTION_COUNT } option_kind;

static const struct option {
    const char *name;
    option_kind kind;
    size_t offset; /* in wk_dialect */
} options[] = {
    {"format", OPTION_TEXT, offsetof(wk_dialect, format)},
    {"delimiter", OPTION_BYTE, offsetof(wk_dialect, delimiter)},
    {"quote", OPTION_BYTE, offsetof(wk_dialect, quote)},
    {"escape", OPTION_BYTE, offsetof(wk_dialect, escape)},
    {"null", OPTION_TEXT, offsetof(wk_dialect, null_token)},
    {"no_header", OPTION_FLAG, offsetof(wk_dialect, no_header)},
    {"columns", OPTION_TEXT, offsetof(wk_dialect, columns)},
    {"encoding", OPTION_TEXT, offsetof(wk_dialect, encoding)},
    {"date_format", OPTION_TEXT, offsetof(wk_dialect, spelling.date_format)},
    {"skip_lines", OPTION_COUNT, offsetof(wk_dialect, skip_lines)},
    {"comment", OPTION_BYTE, offsetof(wk_dialect, comment)},
    {"decimal_comma", OPTION_FLAG, offsetof(wk_dialect, spelling.decimal_comma)},
    {"no_quote", OPTION_FLAG, offsetof(wk_dialect, no_quote)},
    {"cr_lines", OPTION_FLAG, offsetof(wk_dialect, cr_lines)},
    {"whitespace", OPTION_FLAG, offsetof(wk_dialect, whitespace)},
    {"skip_blank_rows", OPTION_FLAG, offsetof(wk_dialect, skip_blank_rows)},
    {"short_rows", OPTION_FLAG, offsetof(wk_dialect, short_rows)},
    {"skip_initial_space", OPTION_FLAG, offsetof(wk_dialect, skip_initial_space)},
    {"spare_delimiters", OPTION_FLAG, offsetof(wk_dialect, spare_delimiters)},
    {"trim", OPTION_FLAG, offsetof(wk_dialect, trim)},
    {"quoted_nulls", OPTION_FLAG, offsetof(wk_dialect, quoted_nulls)},
    {"null_words", OPTION_FLAG, offsetof(wk_dialect, null_words)},
    {"column_types", OPTION_TEXT, offsetof(wk_dialect, column_types)},
    {"allow_nul", OPTION_FLAG, offsetof(wk_dialect, allow_nul)},
    {"matrix_rows", OPTION_COUNT, offsetof(wk_dialect, matrix_size[0])},
    {"matrix_columns", OPTION_COUNT, offsetof(wk_dialect, matrix_size[1])},
    {0},
};

void imp_plan_begin(imp_job *job, st_json *json)
{
    job->plan.length = 0;
    st_json_begin(json, &job->plan);
    st_json_object(json);
    op_put_text(json, "format", IMP_PLAN_FORMAT);
    op_put_array(json, "inputs");
}

const char *imp_plan_allow_labels(st_json *json)
{
    op_put_text(json, ST_PROPERTY_LABELS, "list<string>?");
    return ST_PROPERTY_LABELS;
}

const char *imp_plan_allow_spill(st_json *json)
{
    op_put_text(json, ST_PROPERTY_EXTRA, "json?");
    return ST_PROPERTY_EXTRA;
}

void imp_dialect_put(st_json *json, const wk_dialect *dialect)
{
    op_put_object(json, "options");
    for (const struct option *option = options; option->name; option++) {
        const void *value = (const char *)dialect + option->offset;
        if (option->kind == OPTION_TEXT && *(const char *const *)value)
            op_put_text(json, option->name, *(const char *const *)value);
        else if (option->kind == OPTION_BYTE && *(const char *)value)
            op_put_text(json, option->name, (char[]){*(const char *)value, '\0'});
        else if (option->kind == OPTION_FLAG && *(const bool *)value)
            op_put_bool(json, option->name, true);
        else if (option->kind == OPTION_COUNT && *(const uint32_t *)value)
            op_put_number(json, option->name, *(const uint32_t *)value);
    }
    st_json_object_end(json);
}

static const size_t sizes[] = {[OPTION_BYTE] = sizeof(char),
                               [OPTION_FLAG] = sizeof(bool),
                               [OPTION_TEXT] = sizeof(const char *),
                               [OPTION_COUNT] = sizeof(uint32_t)};

bool imp_dialects_are_equal(const wk_dialect *a, const wk_dialect *b)
{
    for (const struct option *option = options; option->name; option++)
        if (memcmp((const char *)a + option->offset, (const char *)b + option->offset, sizes[option->kind]) != 0)
            return false;
    return true;
}

void imp_dialect_overlay(wk_dialect *dialect, const wk_dialect *stated)
{
    static const wk_dialect unset;

    for (const struct option *option = options; option->name; option++) {
        const void *value = (const char *)stated + option->offset;
        if (memcmp(value, (const char *)&unset + option->offset, sizes[option->kind]) != 0)
            memcpy((char *)dialect + option->offset, value, sizes[option->kind]);
    }
}

void imp_plan_put_options(st_json *json, const imp_table *table)
{
    wk_dialect dialect = table->dialect;

    if (table->format != WK_FORMAT_CSV)
        dialect.delimiter = dialect.quote = 0;
    if (table->document)
        dialect.format = "json";
    op_put_text(json, "file", table->given.path);
    imp_dialect_put(json, &dialect);
    if (table->envelope)
        op_put_bool(json, "envelope", true);
    if (table->format != WK_FORMAT_CSV && table->as_text)
        op_put_bool(json, "as_text", true);
}

sluice_status imp_plan_indent(const imp_job *job, pf_buffer *text, sluice_error *err)
{
    const char *at = (const char *)job->plan.data, *end = at + job->plan.length;
    bool quoted = false;

    for (int depth = 0; at < end;) {
        size_t length = *at == '\\' || (!quoted && strchr("{[", *at) && strchr("}]", at[1])) ? 2 : 1;
        bool plain = quoted || length == 2;
        if (!plain && strchr("}]", *at))
            PF_TRY(pf_buffer_append_format(text, err, "\n%*s", 2 * --depth, ""));
        PF_TRY(pf_buffer_append(text, at, length, err));
        if (!plain && strchr("{[,", *at))
            PF_TRY(pf_buffer_append_format(text, err, "\n%*s", 2 * (depth += *at != ','), ""));
        else if (!plain && *at == ':')
            PF_TRY(pf_buffer_append(text, " ", 1, err));
        quoted ^= *at == '"';
        at += length;
    }
    return SLUICE_OK;
}

/* ---- syntax ---- */

static const char *plan_name(const imp_job *job)
{
    return imp_option(job, "plan")->given ? imp_option(job, "plan")->text : "the inferred plan";
}

static sluice_status refuse(const imp_job *job, const st_node *node, const char *cause, sluice_error *err)
{
    char path[256];
    st_node_path(node, path, sizeof path);
    return pf_fail_private(err, SLUICE_INPUT_SYNTAX, "the plan is invalid", "%s:%" PRIu64 ": %s: %s", plan_name(job),
                           node->line, path, cause);
}

typedef struct member {
    const char *name;
    st_node_kind kind;
    bool required;
} member;

static sluice_status check_object(imp_job *job, const st_node *object, const member *members, sluice_error *err)
{
    if (object->kind != ST_NODE_OBJECT)
        return refuse(job, object, "expected an object", err);
    IMP_EACH (const st_node, node, object->first) {
        const member *m = members;
        while (m->name && strcmp(m->name, node->name) != 0)
            m++;
        if (!m->name || m->kind != node->kind)
            return refuse(job, node,
                          m->name ? imp_format(job, "expected %s", st_node_kind_name(m->kind)) : "unknown member", err);
    }
    for (const member *m = members; m->name; m++)
        if (m->required && !st_node_member(object, m->name))
            return refuse(job, object, imp_format(job, "\"%s\" is missing", m->name), err);
    return SLUICE_OK;
}

static sluice_status parse(imp_job *job, sluice_error *err)
{
    static const member of_plan[] = {
        {"format", ST_NODE_STRING, false}, {"inputs", ST_NODE_ARRAY, true}, {"schema", ST_NODE_OBJECT, false}, {0}};
    static const member of_schema[] = {{"nodes", ST_NODE_OBJECT, false},
                                       {"edges", ST_NODE_OBJECT, false},
                                       {"open", ST_NODE_BOOL, false},
                                       {"rules", ST_NODE_ARRAY, false},
                                       {"shared_labels", ST_NODE_ARRAY, false},
                                       {"shared_types", ST_NODE_BOOL, false},
                                       {"merge_rules", ST_NODE_OBJECT, false},
                                       {"points", ST_NODE_BOOL, false},
                                       {0}};
    static const member of_input[] = {{"file", ST_NODE_STRING, true},           {"options", ST_NODE_OBJECT, false},
                                      {"envelope", ST_NODE_BOOL, false},        {"as_text", ST_NODE_BOOL, false},
                                      {"skip_other_rows", ST_NODE_BOOL, false}, {"ignore", ST_NODE_ARRAY, false},
                                      {"mappings", ST_NODE_ARRAY, true},        {0}};
    const char *problem = "too many values";
    uint64_t line = 1;

    st_tree_free(job->tree);
    job->tree = NULL;
    sluice_status status = st_tree_parse(job->plan.length ? (const char *)job->plan.data : "", job->plan.length,
                                         ST_SCHEMA_VALUES_MAX, &job->tree, &problem, &line, err);
    if (status != SLUICE_OK)
        return pf_fail_private(err, status, "the plan is invalid", "%s:%" PRIu64 ": %s", plan_name(job), line,
                               status == SLUICE_INPUT_SYNTAX ? problem : "too large");
    const st_node *root = st_tree_root(job->tree), *format = op_member(root, "format");
    PF_TRY(check_object(job, root, of_plan, err));
    if (format && strcmp(format->text, IMP_PLAN_FORMAT) != 0)
        return refuse(job, format, "expected " IMP_PLAN_FORMAT, err);
    IMP_EACH (const st_node, input, op_member_first(root, "inputs"))
        PF_TRY(check_object(job, input, of_input, err));
    return op_member(root, "schema") ? check_object(job, op_member(root, "schema"), of_schema, err) : SLUICE_OK;
}

/* ---- inputs ---- */

/* Returns what is wrong with the option, or NULL. A text points into the node. */
static const char *read_option(const st_node *node, wk_dialect *dialect)
{
    static const char *const expected[] = {"expected one character", "expected true or false", "expected a string",
                                           "expected a count"};
    const struct option *option = options;
    uint64_t count;

    while (option->name && strcmp(option->name, node->name) != 0)
        option++;
    void *value = (char *)dialect + option->offset;
    if (!option->name)
        return "unknown option";
    PF_ASSERT(option->kind < sizeof expected / sizeof *expected);
    if (option->kind == OPTION_TEXT && node->kind == ST_NODE_STRING)
        *(const char **)value = node->text;
    else if (option->kind == OPTION_BYTE && node->kind == ST_NODE_STRING && node->length == 1)
        *(char *)value = node->text[0];
    else if (option->kind == OPTION_FLAG && node->kind == ST_NODE_BOOL)
        *(bool *)value = node->boolean;
    else if (option->kind == OPTION_COUNT && node->kind == ST_NODE_NUMBER && st_json_text_is_u64(node->text, &count) &&
             count <= UINT32_MAX)
        *(uint32_t *)value = (uint32_t)count;
    else
        return expected[option->kind];
    return NULL;
}

sluice_status imp_dialect_read(const st_node *object, pf_arena *arena, wk_dialect *dialect, sluice_error *err)
{
    IMP_EACH (const st_node, node, object ? object->first : NULL) {
        st_node copy = *node;
        if (node->kind == ST_NODE_STRING && !(copy.text = pf_arena_copy(arena, node->text, node->length)))
            return pf_fail_memory(err);
        if (!node->name || read_option(&copy, dialect))
            return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the record of an import has an unknown option");
    }
    return SLUICE_OK;
}

/* The entry for a file of the request: among those that map its type, the only one, or the one with the closest name. */
static sluice_status match_entry(imp_job *job, const co_load_input *input, const st_node **ret_entry, sluice_error *err)
{
    const char *stem = imp_file_stem(job, input->path);
    int best = -1;
    bool tie = true;

    IMP_EACH (const st_node, entry, op_member_first(st_tree_root(job->tree), "inputs")) {
        const char *file = op_member_text(entry, "file"), *name = pf_path_name(file);
        int score = strcmp(file, input->path) == 0 ? 3 : strcmp(name, pf_path_name(input->path)) == 0 ? 2 : 0;
        bool maps = !input->type[0];
        IMP_EACH (const st_node, mapping, op_member_first(entry, "mappings"))
            maps |= op_member_text(mapping, "type") && strcmp(op_member_text(mapping, "type"), input->type) == 0;
        score += score == 0 && best < 2 && name[0] == stem[0] && strcmp(imp_file_stem(job, file), stem) == 0;
        if (!maps || score < best)
            continue;
        tie = score == best;
        best = score;
        *ret_entry = entry;
    }
    if (!tie)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "an input fits no single entry of the plan",
                          "%s fits no single entry of %s", input->path, plan_name(job));
    pf_hint(err, "give it as TYPE=FILE with a type that one entry maps, or name it in the plan");
    return SLUICE_USAGE;
}

sluice_status imp_plan_inputs(imp_job *job, sluice_error *err)
{
    bool own_files = job->inputs.length == 0;

    /* A host checks the files of a request against its client's rights; it does not see those inside a plan. */
    if (own_files && job->call->hosted)
        return pf_fail(err, SLUICE_USAGE, "a host does not open the files that a plan names: give them as TYPE=FILE");
    PF_TRY(pf_input_read_text(plan_name(job), ST_SCHEMA_FILE_MAX, &job->plan, err));
    PF_TRY(parse(job, err));
    const st_node *entry = own_files ? op_member_first(st_tree_root(job->tree), "inputs") : NULL;
    IMP_EACH (const st_node, listed, entry)
        PF_TRY(pf_buffer_append(&job->inputs, &(co_load_input){"", .path = op_member_text(listed, "file")},
                                sizeof(co_load_input), err));
    if (own_files)
        PF_TRY(imp_find_text_marks(job, err));
    co_load_input *inputs = (void *)job->inputs.data;
    size_t count = job->inputs.length / sizeof *inputs;
    IMP_NEW(job, job->entries, count);
    for (size_t i = 0; i < count; i++, entry = entry ? entry->next : NULL) {
        wk_dialect *dialect;
        if (!own_files)
            PF_TRY(match_entry(job, &inputs[i], &entry, err));
        IMP_NEW(job, dialect, 1);
        *dialect = job->options.dialect;
        IMP_EACH (const st_node, option, op_member_first(entry, "options")) {
            const char *problem = read_option(option, dialect);
            if (problem)
                return refuse(job, option, problem, err);
        }
        inputs[i].dialect = dialect;
        job->entries[i] = entry;
    }
    return imp_fetch_inputs(job, err);
}

/* ---- schema and mappings ---- */

static void put_head(st_json *json, const st_node *planned)
{
    IMP_EACH (const st_node, node, planned ? planned->first : NULL)
        if (node->kind != ST_NODE_OBJECT || strcmp(node->name, "merge_rules") == 0) {
            st_json_name(json, node->name);
            op_put_node(json, node);
        }
}

/* Like a type's own constraints, a rule comes only with a new type. So importing again does not restore a dropped one. */
static bool brings_rule(const imp_job *job, const st_rule *rule)
{
    bool brings = job->base->type_count == 0;

    if (st_rules_find(job->base, rule, NULL))
        return false;
    for (uint32_t i = 0; i < job->schema->type_count && !brings; i++)
        brings = st_rule_extent(rule, &job->schema->types[i]) != ST_NO_ROWS &&
                 !st_schema_find(job->base, job->schema->types[i].name);
    return brings;
}

/* Adds the plan's rules, shared labels and points to those of the graph. */
static sluice_status take_head(imp_job *job, const st_node *planned, sluice_error *err)
{
    st_schema *head = NULL;
    sluice_status status;
    st_json json;

    if (!job->base ||
        (!op_member(planned, "rules") && !op_member(planned, "shared_labels") && !op_member(planned, "points")))
        return SLUICE_OK;
    job->key.length = 0;
    st_json_begin(&json, &job->key);
    st_json_object(&json);
    put_head(&json, planned);
    op_put_json(&json, "nodes", "{}");
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, true, err));
    PF_TRY(st_schema_parse((const char *)job->key.data, job->key.length, plan_name(job), &head, err));
    if (st_schema_has_points(head))
        PF_GOTO(status, done, st_schema_allow_points(job->schema, err));
    for (uint32_t i = 0; i < head->shared_labels.count; i++)
        PF_GOTO(status, done, st_labels_add(&job->schema->shared_labels, head->shared_labels.names[i], err));
    for (uint32_t i = 0; i < head->rule_count; i++)
        if (brings_rule(job, &head->rules[i]))
            PF_GOTO(status, done, st_rules_list(job->schema, &head->rules[i], err));
    status = st_rules_settle(job->schema, err);
done:
    st_schema_free(head);
    return status;
}

/* Unlike a closed schema's file, a plan can call the properties of its new types inferred. Parsing has checked the list. */
static void mark_inferred(imp_job *job, const st_node *planned)
{
    for (st_type_def *type = job->schema->types; type < job->schema->types + job->schema->type_count; type++) {
        if (job->base && st_schema_find(job->base, type->name))
            continue;
        const st_node *node = op_member(op_member(planned, type->edge ? "edges" : "nodes"), type->name);
        IMP_EACH (const st_node, name, op_member_first(node, "inferred")) {
            const int at = st_type_find_property(type, name->text);
            if (at >= 0)
                type->properties[at].inferred = true;
        }
    }
}

/* The graph's types, and those of the plan that the graph lacks. */
static sluice_status make_schema(imp_job *job, const st_node *planned, sluice_error *err)
{
    st_json json;

    PF_TRY(imp_take_growth(job, planned, err));
    const st_schema *known = job->grown ? job->grown : job->base;
    job->schema_text.length = 0;
    st_json_begin(&json, &job->schema_text);
    st_json_object(&json);
    if (known)
        st_schema_show_head(&json, known);
    else
        put_head(&json, planned);
    for (int edges = 0; edges < 2; edges++) {
        op_put_object(&json, edges ? "edges" : "nodes");
        for (uint32_t i = 0; known && i < known->type_count; i++)
            if (known->types[i].edge == edges)
                st_schema_show_type(&json, known, &known->types[i], &job->key);
        IMP_EACH (const st_node, type, op_member_first(planned, edges ? "edges" : "nodes"))
            if (!job->base || !st_schema_find(job->base, type->name)) {
                st_json_name(&json, type->name);
                op_put_node(&json, type);
            }
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, true, err));
    st_schema_free(job->schema);
    job->schema = NULL;
    return st_schema_parse((const char *)job->schema_text.data, job->schema_text.length,
                           imp_format(job, "the schema of %s", plan_name(job)), &job->schema, err);
}

/* `name` NULL: the node's value is the name. */
static sluice_status bind_column(imp_job *job, imp_table *table, const st_node *node, const char *name,
                                 uint32_t *ret_column, sluice_error *err)
{
    if (!name && node->kind != ST_NODE_STRING)
        return refuse(job, node, "expected the name of a column", err);
    name = name ? name : node->text;
    if ((*ret_column = imp_column_find(table, name, 0)) != IMP_NONE)
        return SLUICE_OK;
    if (!table->json)
        return refuse(job, node, imp_format(job, "%s has no column \"%s\"", table->given.path, name), err);
    *ret_column = table->count;
    return imp_column_add(job, table, (wk_name){name, strlen(name)}, WK_UNTYPED, err);
}

static sluice_status bind_columns(imp_job *job, imp_table *table, const st_node *columns, imp_mapping *mapping,
                                  sluice_error *err)
{
    const st_type_def *type = mapping->type;
    const char *key = type->edge ? "from" : type->key_count == 1 ? type->properties[type->key[0]].name : "_row_id";

    IMP_NEW(job, mapping->headings, columns->count + 3);
    IMP_NEW(job, mapping->sources, columns->count + 1);
    IMP_NEW(job, mapping->types, columns->count + 1);
    IMP_EACH (const st_node, node, columns->first) {
        const char *name = imp_format(job, "%.*s", (int)strcspn(node->name, ":"), node->name);
        int property = st_type_find_property(type, name);
        uint32_t i = mapping->count++;
        PF_TRY(bind_column(job, table, node, NULL, &mapping->sources[i], err));
        if (table->columns[mapping->sources[i]].stored == WK_UNREADABLE)
            return refuse(job, node, "the column has a type that no property can hold", err);
        mapping->headings[i] = (wk_name){node->name, node->name_length};
        mapping->types[i] = property < 0 ? ST_STRING : type->properties[property].type;
        if (strcmp(name, key) == 0 || strcmp(name, "to") == 0)
            mapping->keys[strcmp(name, key) != 0] = mapping->sources[i];
        if (strcmp(name, type->edge ? "to" : key) == 0)
            mapping->target_field = i;
    }
    imp_find_key_columns(job, mapping);
    return SLUICE_OK;
}

static sluice_status bind_positions(imp_job *job, const st_node *node, imp_mapping *mapping, sluice_error *err)
{
    for (int end = 0; end < 2; end++) {
        const st_node *first = op_member(node, end ? "to_position" : "from_position");
        if (!first)
            continue;
        if (!wk_is_one_of(first->text, strlen(first->text), "0 1"))
            return refuse(job, first, "expected 0 or 1", err);
        if (!mapping->type->edge || mapping->keys[end] == IMP_NONE ||
            job->schema->types[end ? mapping->type->to : mapping->type->from].key_count > 1)
            return refuse(job, first, "positions are for endpoints whose nodes have at most one key column", err);
        mapping->by_position[end] = true;
        mapping->first_position[end] = first->text[0] == '1';
    }
    return SLUICE_OK;
}

static sluice_status bind_references(imp_job *job, const st_node *node, imp_mapping *mapping, sluice_error *err)
{
    const st_node *items = op_member(node, "items"), *column = op_member(node, "to_column");
    const st_type_def *type = mapping->type, *target = type->edge ? &job->schema->types[type->to] : NULL;

    mapping->omits_dangling = op_member_bool(node, "omit_dangling");
    if (mapping->omits_dangling && (!target || target->key_count != 1 || mapping->target_field == IMP_NONE ||
                                    mapping->by_endpoints || mapping->by_position[1]))
        return refuse(job, op_member(node, "omit_dangling"),
                      "it needs a column \"to\" that refers to nodes of one type, whose key has one column", err);
    if (!items && !column)
        return SLUICE_OK;
    mapping->form = items ? imp_form_parse((wk_name){items->text, items->length}) : (char)IMP_FORM_ONE;
    if (!mapping->form)
        return refuse(job, items, "expected \"one\", \"list\" or a separator", err);
    if (mapping->target_field == IMP_NONE || mapping->by_endpoints || mapping->by_position[1] ||
        !(target || (mapping->if_missing && !column)))
        return refuse(job, items ? items : column, "it needs a column \"to\" that refers to nodes of one type", err);
    if (column && st_type_find_property(target, column->text) < 0)
        return refuse(job, column, "expected a property of the target", err);
    mapping->to_column = column ? column->text : NULL;
    return SLUICE_OK;
}

/* In a given plan, a mapping without columns is an oversight unless its input ignores them all. */
static bool needs_columns(const imp_job *job, const imp_table *table)
{
    if (!job->entries)
        return false;
    const st_node *ignored = op_member(job->entries[table - job->tables], "ignore");
    return !ignored || ignored->count < table->count;
}

static sluice_status bind_mapping(imp_job *job, imp_table *table, const st_node *node, imp_mapping *mapping,
                                  sluice_error *err)
{
    static const member members[] = {{"type", ST_NODE_STRING, true},
                                     {"columns", ST_NODE_OBJECT, false},
                                     {"where", ST_NODE_OBJECT, false},
                                     {"labels", ST_NODE_STRING, false},
                                     {"distinct", ST_NODE_BOOL, false},
                                     {"if_missing", ST_NODE_BOOL, false},
                                     {"by_endpoints", ST_NODE_BOOL, false},
                                     {"from_position", ST_NODE_NUMBER, false},
                                     {"to_position", ST_NODE_NUMBER, false},
                                     {"items", ST_NODE_STRING, false},
                                     {"to_column", ST_NODE_STRING, false},
                                     {"omit_dangling", ST_NODE_BOOL, false},
                                     {"link", ST_NODE_BOOL, false},
                                     {"from_row", ST_NODE_BOOL, false},
                                     {0}};

    PF_TRY(check_object(job, node, members, err));
    *mapping = (imp_mapping){st_schema_find(job->schema, op_member_text(node, "type")),
                             .keys = {IMP_NONE, IMP_NONE},
                             .distinct = op_member_bool(node, "distinct"),
                             .if_missing = op_member_bool(node, "if_missing"),
                             .by_endpoints = op_member_bool(node, "by_endpoints"),
                             .is_link = op_member_bool(node, "link"),
                             .from_row = op_member_bool(node, "from_row"),
                             .target_field = IMP_NONE};
    if (!mapping->type)
        return refuse(job, op_member(node, "type"), "neither the graph nor the plan's schema has this type", err);
    mapping->as_is = !op_member(node, "columns");
    if (mapping->as_is && (node->count > 1 || table->document || table->converted || table->envelope))
        return refuse(job, node, "\"columns\" is missing", err);
    if (mapping->as_is)
        return SLUICE_OK;
    PF_TRY(bind_columns(job, table, op_member(node, "columns"), mapping, err));
    const st_node *labels = op_member(node, "labels");
    const char *heading = st_label_property(mapping->type->edge);
    if (labels && !st_type_stores_labels(mapping->type))
        return refuse(job, labels, imp_format(job, "the type has no property %s", heading), err);
    if (labels) {
        mapping->has_labels = true;
        mapping->headings[mapping->count] = (wk_name){heading, strlen(heading)};
        PF_TRY(bind_column(job, table, labels, NULL, &mapping->sources[mapping->count++], err));
    }
    if (mapping->if_missing && (mapping->type->edge || mapping->keys[0] == IMP_NONE))
        return refuse(job, node, "if_missing is for nodes with one key column", err);
    if (mapping->by_endpoints && (!mapping->type->edge || mapping->keys[0] == IMP_NONE || mapping->keys[1] == IMP_NONE))
        return refuse(job, node, "by_endpoints is for edges with the columns from and to", err);
    if (mapping->from_row && (!mapping->type->edge || job->schema->types[mapping->type->from].key_count > 0 ||
                              mapping->members[0].count > 0))
        return refuse(job, node, "from_row replaces the column from, for edges that start at nodes without a key", err);
    PF_TRY(bind_positions(job, node, mapping, err));
    PF_TRY(bind_references(job, node, mapping, err));
    const st_node *where = op_member(node, "where");
    if (mapping->count == 0 && table->count > 0 && (needs_columns(job, table) || where || table->json))
        return refuse(job, node, "it maps no column", err);
    IMP_NEW(job, mapping->where, where ? where->count : 0);
    IMP_EACH (const st_node, value, where ? where->first : NULL) {
        imp_condition *condition = &mapping->where[mapping->where_count++];
        if (value->kind != ST_NODE_STRING && value->kind != ST_NODE_NULL &&
            !(value->kind == ST_NODE_BOOL && value->boolean))
            return refuse(job, value, "expected a string, true or null", err);
        condition->value = value;
        PF_TRY(bind_column(job, table, value, value->name, &condition->column, err));
    }
    return SLUICE_OK;
}

static sluice_status bind_input(imp_job *job, imp_table *table, const st_node *entry, sluice_error *err)
{
    table->envelope = op_member_bool(entry, "envelope");
    table->as_text = op_member_bool(entry, "as_text");
    table->skip_other_rows = op_member_bool(entry, "skip_other_rows");
    table->mapping_count = 0;
    IMP_NEW(job, table->mappings, op_member(entry, "mappings")->count);
    IMP_EACH (const st_node, mapping, op_member_first(entry, "mappings"))
        PF_TRY(bind_mapping(job, table, mapping, &table->mappings[table->mapping_count++], err));
    IMP_EACH (const st_node, name, op_member_first(entry, "ignore")) {
        uint32_t column = 0;
        PF_TRY(bind_column(job, table, name, NULL, &column, err));
        table->columns[column].ignored = true;
    }
    return SLUICE_OK;
}

sluice_status imp_plan_bind(imp_job *job, sluice_error *err)
{
    if (!job->entries)
        PF_TRY(parse(job, err));
    const st_node *root = st_tree_root(job->tree);
    PF_TRY(make_schema(job, op_member(root, "schema"), err));
    mark_inferred(job, op_member(root, "schema"));
    imp_mark_guesses(job);
    const bool shares = imp_option(job, "shared-types")->given;
    if (shares)
        PF_TRY(st_schema_declare_shared(job->schema, err));
    if (shares || (imp_option(job, "open")->given && !job->schema->open)) {
        job->schema->open = true;
        PF_TRY(st_rules_settle(job->schema, err));
    }
    PF_TRY(take_head(job, op_member(root, "schema"), err));
    IMP_EACH (const st_node, entry, job->entries ? NULL : op_member_first(root, "inputs"))
        PF_TRY(bind_input(job, &job->tables[entry->position], entry, err));
    for (uint32_t i = 0; job->entries && i < job->table_count; i++)
        PF_TRY(bind_input(job, &job->tables[i], job->entries[i], err));
    return SLUICE_OK;
}
