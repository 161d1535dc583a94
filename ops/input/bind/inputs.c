/*
 * What the name of each input means in the base, and the division of all rows into tasks (binder.h).
 */
#include "ops/input/bind/leader.h"
#include "ops/input/bind/verdicts.h"
#include "store/format/mix.h"
#include "store/labels/bare_names.h"
#include "store/labels/source_impl.h"
#include "store/schema/open_hint.h"
#include <ctype.h>

/* ---- names ---- */

/* A source reads stored rows to describe itself, so inputs share it. `use` tells the meanings of one name apart. */
static uint64_t hash_name(const char *name, unsigned use)
{
    return st_mix(pf_xxh64_of(name, strlen(name)) + use);
}

static st_source *recall_source(const bind_state *binder, uint64_t hash)
{
    const size_t at = pf_number_map_find(&binder->source_numbers, hash);
    return at == PF_NO_POSITION ? NULL : binder->sources.items[at];
}

/* It takes over the source, also on failure. */
static sluice_status keep_source(bind_state *binder, uint64_t hash, st_source *source, sluice_error *err)
{
    const sluice_status status = PF_ARRAY_PUSH(&binder->sources, err, source);

    if (status != SLUICE_OK)
        st_source_close(source);
    PF_TRY(status);
    return pf_number_map_add(&binder->source_numbers, hash, binder->sources.count - 1, err);
}

enum { OF_NODES, OF_EDGES, OF_END_TYPE, OF_END_LABEL };

/* Is a new name written as a node's label is, like :Flight and unlike :FLIGHT or :knows? Then columns such as from and to are
 * properties. A heading such as :START_ID or from.email can only mean an endpoint. */
static bool is_written_as_label(const bind_input *input)
{
    const char *name = input->name;

    if (name[0] != ':' || input->only || !isupper((unsigned char)name[1]))
        return false;
    for (bind_role end = BIND_FROM; end <= BIND_TO; end++)
        if (strpbrk(input->table->columns[input->columns[end]].heading, ":.~"))
            return false;
    while (*name && !islower((unsigned char)*name))
        name++;
    return *name != '\0';
}

/* Of labels that the graph does not have yet. */
static sluice_status open_new_source(bind_state *binder, bind_input *input, sluice_error *err)
{
    const char *name = input->name + (input->name[0] == '[');
    const bool bracketed = name != input->name;
    bool valid = true;

    if (!binder->base->open || binder->mode == CO_LOAD_DELETE || imp_without_type_prefix(name) != name) {
        const sluice_status status = st_source_open(binder->snapshot, input->name, ST_WANT_ANY, &input->source, err);
        if (status == SLUICE_USAGE && binder->mode != CO_LOAD_DELETE)
            st_hint_also_opening(err);
        return status;
    }
    const bool spelled = name[0] == ':' && name[1] && !input->only; /* by the user, not by an imported file */
    char *rest = spelled ? pf_arena_copy(&binder->job->arena, name + 1, strlen(name + 1) - bracketed) : NULL;
    if (!rest)
        PF_TRY(spelled ? pf_fail_memory(err)
                       : imp_add_labels((wk_name){name, strlen(name) - bracketed}, &input->labels, &valid, err));
    while (rest && valid) {
        const char *label = st_take_label(&rest, bracketed);
        valid = st_label_is_valid(label, strlen(label));
        PF_TRY(valid ? st_labels_add(&input->labels, label, err) : SLUICE_OK);
    }
    if (input->edge && is_written_as_label(input))
        input->edge = false;
    if (spelled && input->edge && input->labels.count > 1 && !strchr(name, '`'))
        return imp_fail(input->table, 1, SLUICE_INVALID_NAME,
                        "write [:a:b] for a relationship type, or :`a`:`b` for nodes", err,
                        "the input has endpoints, but %s names several labels", name);
    const st_scope scope = {bracketed || (input->edge && input->labels.count == 1), .count = input->labels.count,
                            .labels = (const char *const *)input->labels.names};
    if (!valid || scope.count == 0 || (bracketed && (scope.count > 1 || name[strlen(name) - 1] != ']')))
        return pf_fail_private(err, SLUICE_INVALID_NAME, "invalid label",
                               "\"%s\" is not :LABEL, :LABEL:LABEL or [:TYPE]", input->name);
    return st_source_open_scope(binder->snapshot, &scope, &input->source, err);
}

/* Opens a source that was found in the base's schema for reading, and closes `known`. *ret_source stays NULL if that is NULL. */
static sluice_status reopen_source(bind_state *binder, st_source *known, st_source **ret_source, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    if (known && known->type)
        status = st_source_open_scope(binder->snapshot, &known->scope, ret_source, err);
    else if (known)
        status = st_source_open(binder->snapshot, known->name, known->scope.edges ? ST_WANT_EDGES : ST_WANT_NODES,
                                ret_source, err);
    st_source_close(known);
    return status;
}

/* Does the heading of an endpoint name another label of the graph than that of `node`? */
static bool states_other_label(const bind_state *binder, const char *space, const st_type_def *node)
{
    char label[ST_LABEL_NAME_BYTES];

    return space[0] && !st_type_has_label(node, space) && st_spell_label(binder->base, space, ST_WANT_NODES, label);
}

/* The label of the nodes that an endpoint under a label may name, or "" for all nodes. Where a declared type has that endpoint, a
 * plain heading means its key, as it does to the loader. */
static const char *find_end_label(bind_state *binder, bind_input *input, bind_role end)
{
    const wk_heading none = {0};
    const wk_heading *heading =
        input->columns[end] == IMP_NONE ? &none : &input->fields.items[input->columns[end]].parts;
    const char *space =
        imp_format(binder->job, "%.*s", (int)heading->space.length, heading->space.length ? heading->space.text : "");
    const char *dot = heading->name.length ? memchr(heading->name.text, '.', heading->name.length) : NULL;
    const st_type_def *node = binder->base->open ? st_declared_end(input->source, end == BIND_TO) : NULL;

    input->ends[end].is_stated = dot || (node && states_other_label(binder, space, node));
    if (!node || states_other_label(binder, space, node))
        return space;
    if (dot) {
        const char *property =
            imp_format(binder->job, "%.*s", (int)(heading->name.text + heading->name.length - dot - 1), dot + 1);
        return st_type_find_property(node, property) >= 0 ? st_type_label(node, 0) : space;
    }
    if (node->key_count == 1)
        input->ends[end].key = node->properties[node->key[0]].name;
    return st_type_label(node, 0);
}

static sluice_status open_end(bind_state *binder, bind_input *input, bind_role end, sluice_error *err)
{
    const st_source *source = input->source;
    const st_type_def *node = source->type || !binder->base->open ? st_common_end(source, end == BIND_TO) : NULL;
    st_source **own = &input->ends[end].source, *known = NULL;
    const char *name;

    if (source->type && !st_has_generated_key(node) &&
        (binder->mode == CO_LOAD_INSERT || !st_has_generated_key(source->type)))
        return SLUICE_OK;
    if (source->alias)
        name = source->ends[end]->name;
    else
        name = node ? node->name : find_end_label(binder, input, end);
    const st_type_def *declared = st_declared_end(source, end == BIND_TO);
    if (!source->alias && !node && declared && st_type_has_label(declared, name) &&
        st_type_holds_label(binder->base, declared)) {
        node = declared;
        name = node->name;
    }
    const bool by_type = source->alias || node;
    const uint64_t hash = hash_name(name, by_type ? OF_END_TYPE : OF_END_LABEL);
    if ((*own = recall_source(binder, hash)))
        return SLUICE_OK;
    if (by_type) {
        PF_TRY(st_source_find(binder->base, name, ST_WANT_NODES, &known, err));
        PF_TRY(reopen_source(binder, known, own, err));
    } else {
        PF_TRY(
            st_source_open_scope(binder->snapshot, &(st_scope){.count = name[0] != '\0', .labels = &name}, own, err));
    }
    return keep_source(binder, hash, *own, err);
}

static sluice_status open_source(bind_state *binder, bind_input *input, bool *ret_is_new, sluice_error *err)
{
    const uint64_t hash = hash_name(input->name, input->edge ? OF_EDGES : OF_NODES);
    const imp_job *owner = binder->request->job;
    st_source *known = NULL;

    if ((input->source = recall_source(binder, hash)))
        return SLUICE_OK;
    if (input->edge)
        PF_TRY(bind_find_source(owner, binder->base, input->name, ST_WANT_EDGES, &known, err));
    if (!known)
        PF_TRY(bind_find_source(owner, binder->base, input->name, ST_WANT_ANY, &known, err));
    PF_TRY(reopen_source(binder, known, &input->source, err));
    *ret_is_new = !input->source;
    if (!input->source)
        PF_TRY(open_new_source(binder, input, err));
    return keep_source(binder, hash, input->source, err);
}

/* ---- constraints ---- */

#define NOT_CHOSEN (IMP_NONE - 1) /* the rank of a rule that --identify-by omits */

static uint32_t find_choice(const op_value *chosen, const char *property)
{
    for (uint32_t i = 0; i < chosen->number; i++)
        if (strcmp(chosen->items[i], property) == 0)
            return i;
    return IMP_NONE;
}

uint32_t bind_rank_of(const bind_input *input, const st_rule *rule)
{
    uint32_t first = IMP_NONE;
    bool is_chosen = true;

    for (uint32_t i = 0; i < rule->count; i++) {
        if (bind_find_field(input, rule->properties[i]) == IMP_NONE)
            return IMP_NONE;
        const uint32_t place = input->identify_by ? find_choice(input->identify_by, rule->properties[i]) : 0;
        is_chosen &= place != IMP_NONE;
        first = place < first ? place : first;
    }
    if (rule->kind == ST_RULE_KEY)
        return 0;
    return is_chosen ? first + 1 : NOT_CHOSEN;
}

/* A constraint of a single type applies to any input that may have rows there. */
static bool covers_input(const bind_state *binder, const bind_input *input, const st_rule *rule)
{
    const st_source *source = input->source;

    if (!st_rule_is_constraint(rule) || bind_rank_of(input, rule) == IMP_NONE)
        return false;
    if (rule->scope.type)
        return st_source_part(source, st_schema_find(binder->base, rule->scope.type)->table) != NULL;
    return st_rule_coverage(rule, &source->scope, source->type) == ST_COVERS_ALL;
}

static sluice_status list_rules(const bind_state *binder, bind_input *input, sluice_error *err)
{
    for (const st_rule *rule = binder->base->rules; rule < binder->base->rules + binder->base->rule_count; rule++) {
        size_t at = input->rules.count;
        if (!covers_input(binder, input, rule))
            continue;
        PF_TRY(PF_ARRAY_PUSH(&input->rules, err, rule));
        for (; at > 0 && bind_rank_of(input, input->rules.items[at - 1]) > bind_rank_of(input, rule); at--)
            input->rules.items[at] = input->rules.items[at - 1];
        input->rules.items[at] = rule;
        input->identifying_rules += bind_rank_of(input, rule) != NOT_CHOSEN;
        if (binder->job->options.skip_bad_rows && !input->spread)
            PF_TRY(PF_NEW(input->spread, binder->base->rule_count, err));
        if (input->spread)
            input->spread[bind_rule_number(binder, rule)] = st_rule_is_spread(binder->base, rule);
        for (uint32_t i = 0; i < rule->count; i++)
            input->fields.items[bind_find_field(input, rule->properties[i])].identifies = true;
    }
    return SLUICE_OK;
}

/* Otherwise an overwrite would silently replace every node, and other modes would refuse each row with a misleading hint. */
static sluice_status check_identifying_rules(const bind_state *binder, const bind_input *input, sluice_error *err)
{
    if (input->identifying_rules > 0 || input->rules.count == 0 || input->columns[BIND_ID] != IMP_NONE ||
        binder->mode == CO_LOAD_INSERT || input->edge)
        return SLUICE_OK;
    return imp_fail(
        input->table, 0, SLUICE_USAGE,
        imp_format(binder->job, "add the column, or add: --identify-by %s", input->rules.items[0]->properties[0]), err,
        "the input has no unique value of %s that was chosen to identify its nodes", input->name);
}

/* One unique value identifies a relationship, together with its endpoints. Nothing tells which of several. */
static sluice_status check_edge_rules(const bind_state *binder, const bind_input *input, sluice_error *err)
{
    const st_rule *const *rules = input->rules.items;
    const bool has_ids = !input->declared || st_has_generated_key(input->declared);

    if (input->rules.count < 2 || bind_rank_of(input, rules[0]) < bind_rank_of(input, rules[1]) || !has_ids ||
        input->columns[BIND_ID] != IMP_NONE || binder->mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    return imp_fail(input->table, 0, SLUICE_USAGE,
                    imp_format(binder->job, "choose one: --identify-by %s, or --identify-by %s",
                               rules[0]->properties[0], rules[1]->properties[0]),
                    err, "several unique values could identify the relationships of %s", input->name);
}

/* ---- one input ---- */

/* Was the input written from its table? Then it has no tags, and the stored columns decide the types of its values. */
static bool has_stored_layout(const bind_state *binder, const bind_input *input)
{
    if (!input->source->type)
        return false;
    return !binder->base->open || bind_states_table(binder->request->job, input->name) ||
           imp_column_find(input->table, ST_PROPERTY_ID, 0) != IMP_NONE;
}

static void choose_matching(const bind_state *binder, bind_input *input)
{
    const st_source *source = input->source;

    if (input->columns[BIND_ID] != IMP_NONE)
        input->matching = (bind_matching){.identity = BIND_BY_ID};
    else if (input->rules.count > 0)
        input->matching = (bind_matching){BIND_BY_RULE, .rule = input->rules.items[0]};
    if (source->type || source->alias)
        input->matching.table = source->parts->type->table;
    if (input->labels.count == 0)
        return;
    input->label_length = strlen(input->labels.names[0]);
    input->label_hash = pf_xxh64_of(input->labels.names[0], input->label_length);
    input->edge_ids =
        st_edge_ids_decide(&input->policy, binder->base, input->labels.names[0], binder->mode == CO_LOAD_INSERT);
}

static sluice_status open_input(bind_state *binder, bind_input *input, sluice_error *err)
{
    const wk_dialect *dialect = &input->table->dialect;
    bool is_new = false;

    binder->input = input;
    if (input->table->format == WK_FORMAT_CSV && dialect->no_header && !dialect->columns)
        return imp_fail(input->table, 0, SLUICE_USAGE, "add a header row, or --columns", err,
                        "a load by label needs the names of the columns");
    input->is_spelled =
        wk_spelling_applies(&dialect->spelling, ST_DATE) || wk_spelling_applies(&dialect->spelling, ST_FLOAT64);
    input->starts_name = input == binder->inputs || strcmp(input->name, input[-1].name) != 0;
    memset(input->columns, 0xff, sizeof input->columns);
    input->edge = bind_find_ends(input->table, input->columns);
    PF_TRY(open_source(binder, input, &is_new, err));
    const st_source *source = input->source;
    input->edge = source->scope.edges;
    input->declared = source->type ? source->type : st_declared_table(source);
    input->as_stored = has_stored_layout(binder, input);
    input->policy = st_policies[ST_LOAD];
    input->policy.evolves = imp_evolves(binder->job);
    input->policy.retypes_vectors = true;
    input->policy.spills_vectors = !input->as_stored;
    const bool upserts_nodes = binder->mode == CO_LOAD_UPSERT && !input->edge;
    input->outsiders = st_outsider_decide(&input->policy, binder->base, source->type, source->alias, upserts_nodes);
    for (uint32_t i = 0; i < (source->type ? st_type_label_count(source->type) : source->scope.count); i++)
        PF_TRY(st_labels_add(&input->labels, source->type ? st_type_label(source->type, i) : source->scope.labels[i],
                             err));
    if (is_new && input->labels.count > 0)
        PF_TRY(bind_check_new_name(binder, input, err));
    for (bind_role end = BIND_FROM; input->edge && end <= BIND_TO; end++)
        PF_TRY(open_end(binder, input, end, err));
    PF_TRY(bind_open_fields(binder, err));
    for (bind_role end = BIND_FROM; input->edge && end <= BIND_TO; end++)
        PF_TRY(bind_open_end(binder, end, err));
    if (input->table->choices.identify_by.given)
        input->identify_by = &input->table->choices.identify_by;
    PF_TRY(list_rules(binder, input, err));
    PF_TRY(check_identifying_rules(binder, input, err));
    if (!input->edge)
        return SLUICE_OK;
    choose_matching(binder, input);
    input->lists_connections = bind_lists_connections(binder, input);
    return check_edge_rules(binder, input, err);
}

/* ---- tasks ---- */

/* Any two inputs of nodes can name the same one. Those of relationships need the same type. */
static sluice_status find_repeats(bind_state *binder, sluice_error *err)
{
    pf_number_map first = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; binder->mode == CO_LOAD_UPSERT && status == SLUICE_OK && i < binder->input_count; i++) {
        const size_t earlier = pf_number_map_find(&first, binder->inputs[i].label_hash);
        if (earlier == PF_NO_POSITION)
            status = pf_number_map_add(&first, binder->inputs[i].label_hash, i, err);
        else
            binder->inputs[i].may_repeat = binder->inputs[earlier].may_repeat = true;
    }
    pf_number_map_free(&first);
    return status;
}

static int compare_pieces(const void *left, const void *right)
{
    const bind_piece *a = left, *b = right;

    if (a->has_edges != b->has_edges)
        return a->has_edges ? 1 : -1;
    return a->input != b->input ? (a->input < b->input ? -1 : 1) : (a->chunk > b->chunk) - (a->chunk < b->chunk);
}

/* Small inputs that follow each other share a task, as they do in the loader. */
static sluice_status divide_pieces(bind_state *binder, sluice_error *err)
{
    const load_job *given = binder->load->given;
    const uint32_t most = load_task_inputs(binder->input_count);
    uint64_t row = 0, bytes = 0;

    for (bind_piece *piece = binder->pieces.items; piece < binder->pieces.items + binder->pieces.count; piece++)
        piece->has_edges = binder->inputs[piece->input].edge;
    PF_ARRAY_SORT(&binder->pieces, compare_pieces);
    for (uint32_t i = 0; i < binder->pieces.count; i++) {
        bind_piece *piece = &binder->pieces.items[i];
        const bind_input *input = &binder->inputs[piece->input];
        const uint64_t size = given->files[input->table->number].input.source.size;
        if (i == 0 || bytes + size > given->chunk || i - binder->tasks.items[binder->tasks.count - 1] == most ||
            piece->has_edges != piece[-1].has_edges) {
            PF_TRY(PF_ARRAY_PUSH(&binder->tasks, err, i));
            binder->node_tasks += !input->edge;
            bytes = 0;
        }
        bytes += size;
        piece->first_row = row;
        piece->first_verdict = binder->claim_count;
        row += piece->rows;
        binder->claim_count += bind_needs_claims(binder, input) ? piece->rows : 0;
        binder->rows[input->edge] += piece->rows;
    }
    return PF_ARRAY_PUSH(&binder->tasks, err, (uint32_t)binder->pieces.count);
}

/* The empty column of a new constraint gets its type only after the endpoints are found, so the inputs must tell the kinds. */
static sluice_status list_given_kinds(bind_state *binder, sluice_error *err)
{
    PF_TRY(PF_NEW(binder->given_kinds, binder->base->rule_count, err));
    PF_TRY(PF_NEW(binder->held_kinds, binder->base->rule_count, err));
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (size_t i = 0; !input->edge && i < input->rules.count; i++) {
            const st_rule *rule = input->rules.items[i];
            const bind_field *field = &input->fields.items[bind_find_field(input, rule->properties[0])];
            uint8_t *kinds = &binder->given_kinds[bind_rule_number(binder, rule)];
            if (field->type != WK_UNTYPED)
                *kinds |= st_bare_kind_of(field->type);
            if (field->stored_type != WK_UNTYPED)
                *kinds |= st_bare_kind_of(field->stored_type);
        }
    return SLUICE_OK;
}

sluice_status bind_open_inputs(bind_state *binder, sluice_error *err)
{
    if (binder->base->rule_count >= BIND_NO_RULE)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a load by label takes at most %u rules", BIND_NO_RULE - 1);
    for (uint32_t i = 0; i < binder->input_count; i++)
        PF_TRY(open_input(binder, &binder->inputs[i], err));
    PF_TRY(list_given_kinds(binder, err));
    binder->limits_shares = bind_limits_shares(binder);
    PF_TRY(find_repeats(binder, err));
    PF_TRY(divide_pieces(binder, err));
    return binder->job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

void bind_close_inputs(bind_state *binder)
{
    for (bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++) {
        for (size_t k = 0; k < input->fields.count; k++)
            pf_buffer_free(&input->fields.items[k].room.buffer);
        free(input->fields.items);
        free(input->rules.items);
        free(input->spread);
        bind_texts_free(&input->members);
        st_labels_free(&input->labels);
        for (bind_role end = BIND_FROM; end <= BIND_TO; end++) {
            free(input->ends[end].rules);
            free(input->ends[end].meanings);
        }
    }
    for (size_t i = 0; i < binder->sources.count; i++)
        st_source_close(binder->sources.items[i]);
    free(binder->sources.items);
    pf_number_map_free(&binder->source_numbers);
    free(binder->inputs);
    free(binder->given_kinds);
    free(binder->held_kinds);
    free(binder->pieces.items);
    free(binder->tasks.items);
}
