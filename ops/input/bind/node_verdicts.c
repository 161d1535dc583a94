/*
 * The leader's replay of the claims, and the verdicts that workers read (verdicts.h).
 *
 * An upsert may name one node in several inputs. The node gets all their labels, and the loader folds their rows.
 *
 * The verdicts of the rows are one file. Another has the grown schema, the texts, and the verdicts of the inputs.
 */
#include "ops/input/bind/verdicts.h"
#include "platform/files/spill.h"
#include "store/format/mix.h"

#define LOOKAHEAD 12u /* claims whose cache misses overlap */

/* Sets among job->keys. */
enum {
    NAMES = 8, /* row_hash: the verdict of the last row that gave the name */
    NAMED,     /* stored nodes that some row names by its first choice */
    LABELS,    /* row_hash: the text of the labels that a node has so far */
};

typedef struct placed { /* the answer of bind_place_node */
    uint32_t text;
    uint16_t type;
    bool refused;
} placed;

typedef struct replay {
    bind_state *binder;
    st_schema *schema;
    bind_texts texts;
    bind_verdict *verdicts, *of_inputs;
    pf_number_map questions; /* positions in `answers` */
    PF_ARRAY(placed) answers;
    /* Of the current task: */
    pf_map claims;
    bind_texts own_texts;
    uint32_t *numbers; /* of those among `texts`; 0: not added yet */
} replay;

/* ---- the claims of a task ---- */

static const bind_node_name *names_of(const bind_node_claim *claim)
{
    return (const bind_node_name *)(claim + 1);
}

static const bind_node_claim *next_claim(const bind_node_claim *claim)
{
    return (const bind_node_claim *)(names_of(claim) + claim->name_count);
}

static const bind_node_claim *end_of_claims(const replay *all)
{
    return all->claims.length ? (const void *)(all->claims.data + all->claims.length) : NULL;
}

static void close_task(replay *all)
{
    pf_unmap(&all->claims);
    all->claims = (pf_map){0};
    bind_texts_free(&all->own_texts);
    free(all->numbers);
    all->numbers = NULL;
}

static sluice_status open_task(replay *all, uint32_t task, uint64_t *second_choices, sluice_error *err)
{
    const bind_state *binder = all->binder;
    pf_buffer buffer = {0};
    co_result result;
    sluice_status status;
    uint64_t count;

    close_task(all);
    PF_GOTO(status, done, co_result_read(&binder->load->runner, &bind_identify_phase, task, &buffer, &result, err));
    PF_GOTO(status, done, bind_result_take(&result, NULL, NULL, NULL, err));
    co_take_copy(&result, &count, sizeof count);
    *second_choices += count;
    PF_GOTO(status, done, bind_texts_take(&result, &all->own_texts, err));
    PF_GOTO(status, done, PF_NEW(all->numbers, all->own_texts.ends.count + 1, err));
    status =
        bind_file_map(&binder->load->runner.spool, binder->number, bind_identify_phase.name, task, &all->claims, err);
done:
    pf_buffer_free(&buffer);
    return status;
}

static sluice_status adopt_text(replay *all, uint32_t own, uint32_t *ret_number, sluice_error *err)
{
    if (own && !all->numbers[own])
        PF_TRY(bind_texts_add(&all->texts, bind_texts_get(&all->own_texts, own), &all->numbers[own], err));
    *ret_number = own ? all->numbers[own] : 0;
    return SLUICE_OK;
}

/* ---- which node ---- */

static imp_key key_of_name(const bind_node_name *name)
{
    return (imp_key){name->hash + st_mix(name->rule), (uint32_t)name->check << 4 | name->kind, .set = NAMES};
}

static imp_key key_of_node(const bind_verdict *node, uint32_t set)
{
    const uint32_t check = (uint32_t)node->type << 1 | node->exists;
    return (imp_key){st_mix(node->place + st_mix(check)), check, .set = set};
}

static bool is_same_node(const bind_verdict *a, const bind_verdict *b)
{
    return a->type == b->type && a->exists == b->exists && a->place == b->place;
}

/* As in a search of the base, the name of a type or an alias covers only its own tables, and an `_id` only those of its labels. */
static bool may_mean(const replay *all, const bind_node_name *name, const bind_verdict *earlier)
{
    const bind_state *binder = all->binder;
    const st_source *source = binder->input->source;
    const st_type_def *type = &all->schema->types[earlier->type];

    if (name->rule == BIND_NO_RULE &&
        (!st_has_generated_key(type) || st_scope_extent(&source->scope, type) == ST_NO_ROWS))
        return false;
    if (!source->type && !source->alias)
        return true;
    return st_source_part(source, type->table) || (name->rule != BIND_NO_RULE && binder->mode == CO_LOAD_UPSERT &&
                                                   source->type && st_has_generated_key(source->type));
}

static uint16_t bit_of_rule(const bind_node_name *name)
{
    return (uint16_t)(name->rule == BIND_NO_RULE ? 0 : 1u << name->rule % 16);
}

/* Finds the node of an earlier row that gave one of the row's names. The row is refused if that node has another value for one of
 * the others, as it is for a stored node. */
static sluice_status find_earlier(replay *all, const bind_node_claim *claim, bind_verdict *node, sluice_error *err)
{
    const bool has_rivals = bind_has_rival_rules(all->binder->input);
    const bool is_stored = node->type != BIND_NO_TYPE;
    uint16_t sought = 0, matched = 0;

    for (const bind_node_name *name = names_of(claim); name < names_of(claim) + claim->name_count; name++) {
        const imp_key key = key_of_name(name), *entry = name->sought ? imp_key_lookup(all->binder->job, &key) : NULL;
        const bind_verdict *earlier = entry ? &all->verdicts[entry->row_hash] : NULL;
        sought |= name->sought ? bit_of_rule(name) : 0;
        if (!earlier || !may_mean(all, name, earlier))
            continue;
        matched |= bit_of_rule(name);
        if (node->type != BIND_NO_TYPE && !is_same_node(node, earlier))
            return (has_rivals ? bind_refuse_disagreement : bind_refuse_several_nodes)(all->binder, err);
        if (node->type != BIND_NO_TYPE)
            continue;
        *node = *earlier;
        node->rule = name->rule;
        node->choice = name->choice;
        node->is_known = false;
    }
    if (has_rivals && !is_stored && (sought & ~matched & node->given))
        return bind_refuse_disagreement(all->binder, err);
    for (const bind_node_name *name = names_of(claim); name < names_of(claim) + claim->name_count; name++)
        node->given |= bit_of_rule(name);
    return SLUICE_OK;
}

static sluice_status take_second_choice(replay *all, const bind_node_claim *claim, bind_verdict *node,
                                        sluice_error *err)
{
    const uint64_t before = all->binder->job->key_count;

    PF_TRY(imp_key_insert(all->binder->job, key_of_node(&claim->stored, NAMED), &(imp_key *){0}, err));
    if (all->binder->job->key_count == before)
        return SLUICE_OK;
    *node = claim->stored;
    return adopt_text(all, claim->stored.text, &node->text, err);
}

static sluice_status identify_node(replay *all, const bind_node_claim *claim, bind_verdict *node, sluice_error *err)
{
    *node = (bind_verdict){.rule = BIND_NO_RULE, .type = BIND_NO_TYPE};
    if (claim->stored.exists && !claim->is_second_choice) {
        *node = claim->stored;
        PF_TRY(adopt_text(all, claim->stored.text, &node->text, err));
    }
    PF_TRY(find_earlier(all, claim, node, err));
    if (node->type == BIND_NO_TYPE && claim->is_second_choice)
        PF_TRY(take_second_choice(all, claim, node, err));
    return node->type == BIND_NO_TYPE && claim->must_exist ? bind_refuse_missing(all->binder, err) : SLUICE_OK;
}

/* ---- which table and labels ---- */

static sluice_status answer_placement(replay *all, const bind_verdict *node, uint32_t listed, sluice_error *err)
{
    bind_state *binder = all->binder;
    bind_placement placement = {node->type == BIND_NO_TYPE ? 0 : all->schema->types[node->type].table,
                                bind_texts_get(&all->texts, node->text), node->exists};
    placed answer = {0};

    const sluice_status status =
        bind_place_node(binder, all->schema, bind_texts_get(&all->texts, listed), &placement, err);
    if (status != SLUICE_OK && !binder->fault.present)
        return status;
    if ((answer.refused = status != SLUICE_OK)) {
        PF_TRY(bind_keep_refusal(binder, &all->texts, &answer.text, err));
    } else {
        answer.type = (uint16_t)(st_schema_find_table(all->schema, placement.table) - all->schema->types);
        PF_TRY(bind_texts_add(&all->texts, placement.labels, &answer.text, err));
    }
    return PF_ARRAY_PUSH(&all->answers, err, answer);
}

/* Node types keep their positions as the schema grows, so an answer stays true. */
static sluice_status place_node(replay *all, uint32_t listed, bind_verdict *node, sluice_error *err)
{
    const uint64_t input = (uint64_t)(all->binder->input - all->binder->inputs);
    const uint64_t question =
        st_mix(st_mix(input << 32 | (uint64_t)node->type << 1 | node->exists) + ((uint64_t)listed << 32 | node->text));
    size_t at = pf_number_map_find(&all->questions, question);

    if (at == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(&all->questions, question, at = all->answers.count, err));
        PF_TRY(answer_placement(all, node, listed, err));
    }
    const placed *answer = &all->answers.items[at];
    node->is_known &= answer->text == node->text;
    node->text = answer->text;
    node->type = answer->type;
    node->refused = answer->refused;
    return SLUICE_OK;
}

/* ---- a node with several rows ---- */

static bool accumulates_labels(const bind_state *binder)
{
    return binder->input->may_repeat ||
           (binder->mode == CO_LOAD_UPSERT && binder->input->columns[BIND_LABELS] != IMP_NONE);
}

static void recall_labels(const replay *all, bind_verdict *node)
{
    const imp_key key = key_of_node(node, LABELS), *entry = imp_key_lookup(all->binder->job, &key);

    if (entry) {
        node->text = (uint32_t)entry->row_hash;
        node->is_known = false;
    }
}

static sluice_status remember_row(replay *all, const bind_node_claim *claim, const bind_verdict *node,
                                  sluice_error *err)
{
    bind_state *binder = all->binder;
    const st_type_def *type = &all->schema->types[node->type];
    imp_key *entry;

    if (accumulates_labels(binder) && node->text && !node->is_known) {
        PF_TRY(imp_key_insert(binder->job, key_of_node(node, LABELS), &entry, err));
        entry->row_hash = node->text;
    }
    for (const bind_node_name *name = names_of(claim); name < names_of(claim) + claim->name_count; name++) {
        const bool is_other_reading = name->sought && name->rule == node->rule && name->choice != node->choice;
        if (!name->given || is_other_reading || (type->key_count == 0 && !node->exists))
            continue;
        PF_TRY(imp_key_insert(binder->job, key_of_name(name), &entry, err));
        entry->row_hash = (uint64_t)(node - all->verdicts);
    }
    return SLUICE_OK;
}

/* ---- the replay ---- */

static sluice_status give_key(replay *all, const bind_node_claim *claim, bind_verdict *node, sluice_error *err)
{
    uint32_t text = 0;

    node->place = all->binder->row;
    node->key = claim->has_id ? claim->stored.key : all->binder->first_id + all->binder->row;
    if (bind_has_id(&all->schema->types[node->type]))
        return SLUICE_OK;
    PF_TRY(adopt_text(all, claim->key, &text, err));
    node->key = text;
    return SLUICE_OK;
}

static sluice_status decide_claim(replay *all, const bind_node_claim *claim, bind_verdict *node, sluice_error *err)
{
    uint32_t listed = 0;

    PF_TRY(identify_node(all, claim, node, err));
    const bool is_new = node->type == BIND_NO_TYPE;
    node->is_restored = claim->stored.is_restored;
    if (!is_new && accumulates_labels(all->binder))
        recall_labels(all, node);
    PF_TRY(adopt_text(all, claim->labels, &listed, err));
    PF_TRY(place_node(all, listed, node, err));
    if (node->refused)
        return SLUICE_OK;
    if (is_new)
        PF_TRY(give_key(all, claim, node, err));
    return remember_row(all, claim, node, err);
}

static sluice_status replay_claim(replay *all, const bind_node_claim *claim, bind_verdict *node, sluice_error *err)
{
    if (claim->stored.refused) {
        node->refused = true;
        return adopt_text(all, claim->stored.text, &node->text, err);
    }
    const sluice_status status = decide_claim(all, claim, node, err);
    if (!all->binder->fault.present)
        return status;
    node->refused = true;
    return bind_keep_refusal(all->binder, &all->texts, &node->text, err);
}

static void prefetch_names(const replay *all, const bind_node_claim **ahead)
{
    if (*ahead == end_of_claims(all))
        return;
    if ((*ahead)->name_count > 0) {
        const imp_key key = key_of_name(names_of(*ahead));
        imp_keys_prefetch(all->binder->job, &key, 1);
    }
    *ahead = next_claim(*ahead);
}

static sluice_status replay_task(replay *all, uint32_t task, sluice_error *err)
{
    bind_state *binder = all->binder;
    const bind_node_claim *claim = (const void *)all->claims.data, *ahead = claim;

    for (unsigned i = 0; i < LOOKAHEAD; i++)
        prefetch_names(all, &ahead);
    for (uint32_t i = binder->tasks.items[task]; i < binder->tasks.items[task + 1]; i++) {
        const bind_piece *piece = &binder->pieces.items[i];
        binder->input = &binder->inputs[piece->input];
        if (!bind_needs_claims(binder, binder->input)) {
            all->of_inputs[piece->input] = (bind_verdict){.rule = BIND_NO_RULE, .type = BIND_NO_TYPE};
            PF_TRY(place_node(all, 0, &all->of_inputs[piece->input], err));
            continue;
        }
        for (uint64_t row = 0; row < piece->rows; row++, claim = next_claim(claim)) {
            PF_ALWAYS(claim < end_of_claims(all));
            binder->row = piece->first_row + row;
            prefetch_names(all, &ahead);
            PF_TRY(replay_claim(all, claim, &all->verdicts[piece->first_verdict + row], err));
        }
    }
    return imp_check_in(binder->job, err);
}

/* Only if some row has a second choice. */
static sluice_status list_named_nodes(replay *all, sluice_error *err)
{
    const bind_state *binder = all->binder;
    uint64_t second_choices = 0;

    for (uint32_t task = 0; binder->mode == CO_LOAD_SYNC && task < binder->node_tasks; task++)
        PF_TRY(open_task(all, task, &second_choices, err));
    for (uint32_t task = 0; second_choices > 0 && task < binder->node_tasks; task++) {
        PF_TRY(open_task(all, task, &(uint64_t){0}, err));
        for (const bind_node_claim *claim = (const void *)all->claims.data; claim != end_of_claims(all);
             claim = next_claim(claim))
            if (claim->stored.exists && !claim->is_second_choice)
                PF_TRY(imp_key_insert(binder->job, key_of_node(&claim->stored, NAMED), &(imp_key *){0}, err));
    }
    return SLUICE_OK;
}

static sluice_status put_head(const replay *all, pf_buffer *head, sluice_error *err)
{
    const bind_state *binder = all->binder;

    PF_TRY(bind_put_schema(binder, all->schema, head, err));
    PF_TRY(bind_texts_put(&all->texts, head, err));
    return co_put(head, all->of_inputs, binder->input_count * sizeof *all->of_inputs, err);
}

static sluice_status write_file(const bind_state *binder, const char *kind, const void *bytes, size_t length,
                                sluice_error *err)
{
    bind_file file;

    bind_file_begin(&file, &binder->load->runner.spool, binder->number, kind, 0);
    return bind_file_end(&file, bind_file_put(&file, bytes, length, err), err);
}

static sluice_status replay_all(replay *all, pf_buffer *head, sluice_error *err)
{
    bind_state *binder = all->binder;

    PF_TRY(PF_NEW(all->of_inputs, binder->input_count, err));
    PF_TRY(list_named_nodes(all, err));
    for (uint32_t task = 0; task < binder->node_tasks; task++) {
        if (binder->claim_count > 0)
            PF_TRY(open_task(all, task, &(uint64_t){0}, err));
        PF_TRY(replay_task(all, task, err));
    }
    PF_TRY(write_file(binder, "verdicts", all->verdicts, binder->claim_count * sizeof *all->verdicts, err));
    PF_TRY(put_head(all, head, err));
    return write_file(binder, "placed", head->data, head->length, err);
}

sluice_status bind_resolve_nodes(bind_state *binder, st_schema *schema, sluice_error *err)
{
    const size_t bytes = binder->claim_count * sizeof(bind_verdict);
    replay all = {binder, .schema = schema};
    pf_buffer head = {0};
    void *block = NULL;

    if (binder->node_tasks == 0)
        return SLUICE_OK;
    PF_TRY(pf_work_area_new(bytes, &block, err));
    all.verdicts = block;
    binder->fault.present = false;
    const sluice_status status = replay_all(&all, &head, err);
    close_task(&all);
    imp_keys_clear(binder->job);
    pf_buffer_free(&head);
    bind_texts_free(&all.texts);
    pf_work_area_free(block, bytes);
    free(all.of_inputs);
    pf_number_map_free(&all.questions);
    free(all.answers.items);
    return status;
}

/* ---- reading the verdicts ---- */

static sluice_status take_head(const bind_state *binder, co_result head, bind_verdicts *verdicts, sluice_error *err)
{
    PF_TRY(bind_take_schema(&head, &verdicts->grown, err));
    PF_TRY(bind_texts_take(&head, &verdicts->texts, err));
    PF_TRY(PF_NEW(verdicts->of_inputs, binder->input_count, err));
    co_take_copy(&head, verdicts->of_inputs, binder->input_count * sizeof *verdicts->of_inputs);
    if (binder->claim_count == 0)
        return SLUICE_OK;
    PF_TRY(bind_file_map(&binder->load->runner.spool, binder->number, "verdicts", 0, &verdicts->rows, err));
    return verdicts->rows.length == binder->claim_count * sizeof(bind_verdict) ? SLUICE_OK
                                                                               : bind_fail_missing_file(err);
}

sluice_status bind_verdicts_get(bind_state *binder, sluice_error *err)
{
    bind_verdicts *verdicts = NULL;
    pf_map head = {0};
    sluice_status status = SLUICE_OK;

    if (binder->verdicts)
        return SLUICE_OK;
    PF_TRY(PF_NEW(verdicts, 1, err));
    if (binder->node_tasks > 0) {
        PF_GOTO(status, done, bind_file_map(&binder->load->runner.spool, binder->number, "placed", 0, &head, err));
        PF_GOTO(status, done,
                head.length ? take_head(binder, (co_result){head.data, head.length}, verdicts, err)
                            : bind_fail_missing_file(err));
    }
    verdicts->schema = verdicts->grown ? verdicts->grown : binder->base;
    binder->verdicts = verdicts;
    verdicts = NULL;
done:
    pf_unmap(&head);
    bind_verdicts_free(verdicts);
    return status;
}

void bind_verdicts_free(bind_verdicts *verdicts)
{
    if (!verdicts)
        return;
    st_schema_free(verdicts->grown);
    bind_texts_free(&verdicts->texts);
    free(verdicts->of_inputs);
    pf_unmap(&verdicts->rows);
    free(verdicts);
}
