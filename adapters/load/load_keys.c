/* See load_keys.h. */
#include "adapters/load/load_keys.h"
#include "adapters/common/redo.h"
#include "adapters/load/load_keys_impl.h"
#include "adapters/load/load_mode.h"
#include "store/bucket/bucket.h"
#include "store/read/row_cursor.h"

#define NO_SET      UINT32_MAX
#define CHOICE_NOTE "key-choice" /* of a payload: its key sets and directories */

/* ---- what follows from the payload ---- */

static uint32_t type_number(const load_job *job, const st_type_def *type)
{
    const st_schema *schema = job->payload.schema;

    PF_ASSERT(type >= schema->types && type < schema->types + schema->type_count);
    return (uint32_t)(type - schema->types);
}

/* Other loads drop staged rows, or stage them where the pieces are not at hand. */
static bool can_have_directories(const load_spec *spec)
{
    const co_load_options *options = spec->options;

    if (options->mode == CO_LOAD_DELETE || options->skip_bad_rows || options->dry_run || options->moved_count > 0)
        return false;
    if (spec->parts || spec->job.choose_executor)
        return false;
    for (uint32_t i = 0; i < spec->input_count; i++)
        if (spec->inputs[i].scratch)
            return false;
    return true;
}

static void find_facts(const load_job *job, load_keys *keys)
{
    const st_schema *schema = job->payload.schema;

    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        type_facts *facts = &keys->types[type_number(job, job->files[i].columns.type)];
        facts->records += load_input_records(job, i);
        facts->compression = job->files[i].compression;
    }
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *edge = &schema->types[i];
        if (!edge->edge || !ad_directory_may_pay(keys->types[i].records, keys->types[i].compression))
            continue;
        for (unsigned end = 0; end < 2; end++) {
            const uint32_t node = end == 0 ? edge->from : edge->to;
            if (wk_has_text_key(&schema->types[node]))
                keys->may_code = keys->types[node].is_staged_early = true;
        }
    }
}

static sluice_status keys_get(load_job *job, sluice_error *err)
{
    if (job->keys)
        return SLUICE_OK;
    PF_TRY(PF_NEW(job->keys, 1, err));
    if (!can_have_directories(job->spec))
        return SLUICE_OK;
    const sluice_status status = PF_NEW(job->keys->types, job->payload.schema->type_count, err);
    if (status == SLUICE_OK)
        find_facts(job, job->keys);
    else
        load_keys_free(job);
    return status;
}

static bool is_staged_early(const load_job *job, uint32_t input)
{
    return job->keys->may_code && job->keys->types[type_number(job, job->files[input].columns.type)].is_staged_early;
}

sluice_status load_keys_need_input(load_job *job, uint32_t input, bool *ret_is_needed, sluice_error *err)
{
    PF_TRY(keys_get(job, err));
    *ret_is_needed = is_staged_early(job, input);
    return SLUICE_OK;
}

static uint32_t count_early_tasks(const load_job *job)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < job->chunk_count; i++)
        count += is_staged_early(job, job->tasks[i].input);
    return count;
}

static sluice_status nodes_get(load_job *job, sluice_error *err)
{
    const uint32_t count = count_early_tasks(job);
    return load_catalogue_read(job, &load_nodes_phase, count > 0 ? job->chunk_count : 0, count, &job->keys->nodes, err);
}

void load_keys_unmap(load_job *job)
{
    if (job->keys)
        ad_directories_unmap(&job->keys->all);
}

/* ---- the choice ---- */

static uint64_t stored_rows(st_snapshot *base, const st_type_def *type)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(base), type->table);
    return entry ? entry->rows : 0;
}

static sluice_status describe_fragment(const st_table_list *list, uint32_t i, pf_buffer *bytes, sluice_error *err)
{
    const st_fragment_info *info = &list->fragments[i].fragment;
    const uint64_t dead = st_row_set_count(list->dead[i]);
    st_row_iterator rows = {.set = list->dead[i]};

    PF_TRY(pf_buffer_append(bytes, &info->footer, sizeof info->footer, err));
    if (info->attached) /* rows in the log may have no footer */
        PF_TRY(pf_buffer_append(bytes, info->content, info->bytes, err));
    PF_TRY(pf_buffer_append(bytes, &dead, sizeof dead, err));
    for (uint64_t position; dead > 0 && st_row_next(&rows, &position);)
        PF_TRY(pf_buffer_append(bytes, &position, sizeof position, err));
    return SLUICE_OK;
}

/* Of a table's fragments and their dead rows. Equal digests mean equal live rows. */
static sluice_status digest_nodes(st_snapshot *base, const st_type_def *node, pf_sha256 *ret_digest, sluice_error *err)
{
    st_table_reader *reader = NULL;
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    *ret_digest = (pf_sha256){0};
    PF_TRY(st_table_reader_get(base, node->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++) {
        bytes.length = 0;
        PF_GOTO(status, done, pf_buffer_append(&bytes, ret_digest, sizeof *ret_digest, err));
        PF_GOTO(status, done, describe_fragment(list, i, &bytes, err));
        *ret_digest = pf_sha256_of(bytes.data, bytes.length);
    }
done:
    pf_buffer_free(&bytes);
    return status;
}

typedef struct choice {
    load_job *job;
    st_snapshot *base;
    choice_head head;
    PF_ARRAY(chosen_set) sets;
    PF_ARRAY(chosen_directory) directories;
} choice;

/* A load that evolves the schema may give the stored nodes another key. */
static bool has_same_stored_key(st_snapshot *base, const st_type_def *node)
{
    const st_type_def *stored = st_schema_find_table(st_snapshot_view(base)->schema, node->table);

    if (!stored || !wk_has_text_key(stored))
        return false;
    const st_property *old = &stored->properties[stored->key[0]], *key = &node->properties[node->key[0]];
    return old->id == key->id && old->type == key->type;
}

static bool keeps_stored_nodes(const load_job *job, const st_type_def *node)
{
    return job->spec->options->mode != CO_LOAD_OVERWRITE || !load_is_named(job, node) || load_only_adds(job, node);
}

/* Adds the directories of one node type that pay, and its set if there are any. */
static sluice_status choose_for_node(choice *c, uint32_t number, sluice_error *err)
{
    const load_job *job = c->job;
    const st_schema *schema = job->payload.schema;
    const st_type_def *node = &schema->types[number];
    const size_t earlier = c->directories.count;
    chosen_set set = {.type = number, .has_stored = keeps_stored_nodes(job, node) && stored_rows(c->base, node) > 0};
    const wk_key_source source = {node, .base = set.has_stored ? c->base : NULL, .catalogue = &job->keys->nodes};
    wk_key_size size;

    if (set.has_stored && !has_same_stored_key(c->base, node))
        return SLUICE_OK;
    if (set.has_stored && !job->spec->mode->as_staged && load_is_named(job, node))
        return SLUICE_OK;
    PF_TRY(wk_keys_measure(&job->runner.spool, &source, &size, err));
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *edge = &schema->types[i];
        const type_facts *facts = &job->keys->types[i];
        const uint64_t ends = edge->edge ? (uint64_t)(edge->from == number) + (edge->to == number) : 0;
        if (ends == 0 || !ad_directory_pays(size, facts->records, ends * facts->records, facts->compression))
            continue;
        const bool has_edges = stored_rows(c->base, edge) > 0;
        if (has_edges && !job->spec->mode->as_staged) /* the mode will write most edges again, as text */
            continue;
        PF_TRY(PF_ARRAY_PUSH(&c->directories, err, (chosen_directory){i, (uint32_t)c->sets.count}));
        c->head.may_reuse |= has_edges;
    }
    if (c->directories.count == earlier)
        return SLUICE_OK;
    set.pieces = wk_key_pieces_choose(size);
    if (set.has_stored)
        PF_TRY(digest_nodes(c->base, node, &set.stored, err));
    return PF_ARRAY_PUSH(&c->sets, err, set);
}

static bool has_fault(const wk_catalogue *staged)
{
    for (uint32_t i = 0; i < staged->count; i++)
        if (staged->items[i].least.present)
            return true;
    return false;
}

static sluice_status has_found_no_room(const load_job *job, bool *ret_has, sluice_error *err)
{
    return co_note_read(&job->runner.spool, LOAD_NO_ROOM_NOTE, 0, NULL, ret_has, err);
}

static sluice_status has_choice(const load_job *job, bool *ret_has, sluice_error *err)
{
    return co_note_read(&job->runner.spool, CHOICE_NOTE, job->payload.number, NULL, ret_has, err);
}

/* A load with a bad node fails, so it needs no directory. On an object store a pin does not keep files from gc. */
static sluice_status note_choice(load_job *job, st_snapshot *base, sluice_error *err)
{
    const st_view *view = st_snapshot_view(base);
    choice c = {.job = job, .base = base, .head = {view->head, view->incarnation, .generation = view->generation}};
    const bool is_lost = has_fault(&job->keys->nodes);
    bool has_no_room = false;
    pf_buffer bytes = {0};
    sluice_status status;

    PF_TRY(has_found_no_room(job, &has_no_room, err));
    for (uint32_t i = 0; !is_lost && !has_no_room && i < job->payload.schema->type_count; i++)
        if (job->keys->types[i].is_staged_early)
            PF_GOTO(status, done, choose_for_node(&c, i, err));
    c.head.may_reuse &= !st_is_bucket(job->runner.spool.volume);
    PF_GOTO(status, done, co_put(&bytes, &c.head, sizeof c.head, err));
    PF_GOTO(status, done, co_put(&bytes, c.sets.items, c.sets.count * sizeof *c.sets.items, err));
    PF_GOTO(status, done, co_put(&bytes, c.directories.items, c.directories.count * sizeof *c.directories.items, err));
    status = co_note_put(&job->runner.spool, CHOICE_NOTE, job->payload.number, bytes.data, bytes.length, NULL, err);
done:
    pf_buffer_free(&bytes);
    free(c.sets.items);
    free(c.directories.items);
    return status;
}

/* Requires `may_code`. */
static sluice_status choice_get(load_job *job, sluice_error *err)
{
    const st_type_def *types = job->payload.schema->types;
    load_keys *keys = job->keys;
    ad_directories *all = &keys->all;
    bool found = false;

    if (keys->sets)
        return SLUICE_OK;
    PF_TRY(co_note_read(&job->runner.spool, CHOICE_NOTE, job->payload.number, &keys->note, &found, err));
    if (!found)
        return pf_fail(err, SLUICE_INTERNAL, "the load's choice of key directories is missing");
    co_result rest = {(const void *)keys->note.data, keys->note.length};
    co_take_copy(&rest, &keys->head, sizeof keys->head);
    const co_result sets = co_take(&rest), directories = co_take(&rest);
    const uint32_t set_count = (uint32_t)(sets.length / sizeof *keys->sets);
    const uint32_t count = (uint32_t)(directories.length / sizeof *keys->directories);
    PF_TRY(PF_RESIZE(all->sets, set_count + 1, err));
    PF_TRY(PF_RESIZE(all->items, count + 1, err));
    *all = (ad_directories){&load_key_piece_phase,
                            &load_key_file_phase,
                            all->sets,
                            set_count,
                            all->items,
                            count,
                            .first_number = load_file_number(job, 0)};
    keys->sets = (const void *)sets.data;
    keys->directories = (const void *)directories.data;
    for (uint32_t i = 0; i < set_count; i++)
        all->sets[i] = (ad_key_set){.source.node = &types[keys->sets[i].type], .pieces = keys->sets[i].pieces};
    for (uint32_t i = 0; i < count; i++)
        all->items[i] =
            (ad_directory){.table = types[keys->directories[i].type].table, .set = keys->directories[i].set};
    return SLUICE_OK;
}

/* ---- the phases ---- */

static sluice_status stage_nodes(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    bool has_keys = false;

    PF_TRY(load_keys_need_input(job, job->tasks[task->index].input, &has_keys, err));
    return has_keys ? load_stage_task(job, task, NULL, err) : SLUICE_OK;
}

const co_task_phase load_nodes_phase = {
    "key-nodes", stage_nodes, .id = 57, .input = &load_payload_input, .lasting = true, .after = load_after_result};

static sluice_status open_base(const load_job *job, st_snapshot **ret_base, sluice_error *err)
{
    char commit[PF_ID_TEXT];

    pf_id_text(&job->keys->head.base, commit);
    const sluice_status status = st_snapshot_open(job->runner.graph, job->spec->source.name, commit, ret_base, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_WRITE_CONFLICT, "the commit on which the load began is no longer retained");
    pf_hint(err, "run the load again");
    return SLUICE_WRITE_CONFLICT;
}

static sluice_status write_piece(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    st_snapshot *base = NULL;
    uint32_t set = 0;

    PF_TRY(keys_get(job, err));
    PF_TRY(choice_get(job, err));
    PF_TRY(nodes_get(job, err));
    load_keys *keys = job->keys;
    for (uint32_t end = keys->sets[0].pieces; end <= task->index; end += keys->sets[set].pieces)
        set++;
    if (keys->sets[set].has_stored)
        PF_TRY(open_base(job, &base, err));
    wk_key_source *source = &keys->all.sets[set].source;
    source->base = base;
    source->catalogue = &keys->nodes;
    const sluice_status status = ad_directory_piece(&job->runner, &keys->all, task, err);
    source->base = NULL;
    st_snapshot_close(base);
    return status;
}

static sluice_status write_file(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;

    PF_TRY(keys_get(job, err));
    PF_TRY(choice_get(job, err));
    ad_directories *all = &job->keys->all;
    if (job->keys->head.may_reuse)
        PF_TRY(open_base(job, &all->reusable, err));
    const sluice_status status = ad_directory_file(&job->runner, all, task, err);
    st_snapshot_close(all->reusable);
    all->reusable = NULL;
    return status;
}

const co_task_phase load_key_piece_phase = {"key-piece",
                                            write_piece,
                                            .id = 58,
                                            .input = &load_payload_input,
                                            .lasting = true,
                                            .streams = true,
                                            .after = load_after_result};
const co_task_phase load_key_file_phase = {
    "key-file", write_file, .id = 59, .input = &load_payload_input, .lasting = true, .after = load_after_result};

sluice_status load_keys_pin_if_reused(load_job *job, sluice_error *err)
{
    load_keys *keys = job->keys;

    for (uint32_t i = 0; i < keys->all.count && !keys->pinned; i++) {
        ad_directory_outcome outcome;
        PF_TRY(ad_directory_result(&job->runner, &keys->all, i, &outcome, err));
        if (outcome.is_reused)
            PF_TRY(open_base(job, &keys->pinned, err));
    }
    return SLUICE_OK;
}

sluice_status load_keys_choose(load_job *job, st_snapshot *base, sluice_error *err)
{
    bool is_chosen = false;

    PF_TRY(keys_get(job, err));
    if (!job->keys->may_code)
        return SLUICE_OK;
    if (count_early_tasks(job) > 0)
        PF_TRY(co_phase_run(&job->runner, &load_nodes_phase, job->chunk_count, err));
    PF_TRY(has_choice(job, &is_chosen, err));
    if (!is_chosen) {
        PF_TRY(nodes_get(job, err));
        PF_TRY(note_choice(job, base, err));
    }
    return choice_get(job, err);
}

/* ---- purges ---- */

static bool has_stored_keys(const load_keys *keys)
{
    for (uint32_t i = 0; keys && i < keys->all.set_count; i++)
        if (keys->sets[i].has_stored)
            return true;
    return false;
}

void load_keys_read_purges(const load_job *job, co_write *write)
{
    if (has_stored_keys(job->keys))
        ad_redo_read_purges(write);
}

/* Directories of nodes that are unchanged equal those that this base would give, so a purge of other tables costs no staging. */
static sluice_status may_have_erased_key(const load_job *job, st_snapshot *base, bool *ret_may, sluice_error *err)
{
    const load_keys *keys = job->keys;
    bool is_purged = st_snapshot_view(base)->incarnation != keys->head.incarnation;

    *ret_may = false;
    if (!is_purged)
        PF_TRY(ad_redo_find_purge(base, keys->head.generation, &is_purged, err));
    for (uint32_t i = 0; is_purged && !*ret_may && i < keys->all.set_count; i++) {
        const st_type_def *node = keys->all.sets[i].source.node;
        pf_sha256 nodes = {0};
        if (!keys->sets[i].has_stored)
            continue;
        if (has_same_stored_key(base, node))
            PF_TRY(digest_nodes(base, node, &nodes, err));
        *ret_may = !pf_sha256_equal(&nodes, &keys->sets[i].stored);
    }
    return SLUICE_OK;
}

sluice_status load_keys_are_obsolete(load_job *job, st_snapshot *base, bool *ret_are_obsolete, sluice_error *err)
{
    bool is_chosen = false;

    *ret_are_obsolete = false;
    PF_TRY(keys_get(job, err));
    if (job->keys->may_code)
        PF_TRY(has_choice(job, &is_chosen, err));
    if (!is_chosen)
        return SLUICE_OK;
    PF_TRY(choice_get(job, err));
    if (job->keys->all.count > 0)
        PF_TRY(has_found_no_room(job, ret_are_obsolete, err));
    if (*ret_are_obsolete || !has_stored_keys(job->keys))
        return SLUICE_OK;
    return may_have_erased_key(job, base, ret_are_obsolete, err);
}

/* ---- staged edges ---- */

/* The directory of one end of an edge type; `all.count` if there is none. */
static uint32_t find_directory(const load_job *job, const st_type_def *edge, unsigned end)
{
    const load_keys *keys = job->keys;
    const uint32_t node = end == 0 ? edge->from : edge->to;

    for (uint32_t i = 0; i < keys->all.count; i++)
        if (keys->all.items[i].table == edge->table && keys->sets[keys->all.items[i].set].type == node)
            return i;
    return keys->all.count;
}

sluice_status load_keys_coders(load_job *job, const st_type_def *edge, const st_key_coder *ret_coders[2],
                               sluice_error *err)
{
    ret_coders[0] = ret_coders[1] = NULL;
    PF_TRY(keys_get(job, err));
    if (!job->keys->may_code)
        return SLUICE_OK;
    PF_TRY(choice_get(job, err));
    for (unsigned end = 0; end < 2; end++) {
        const uint32_t directory = find_directory(job, edge, end);
        if (directory < job->keys->all.count)
            PF_TRY(ad_directory_coder(&job->runner, &job->keys->all, directory, &ret_coders[end], err));
    }
    return SLUICE_OK;
}

static bool is_named_by_fragment(const wk_catalogue *staged, const st_directory_ref *directory)
{
    for (uint32_t i = 0; i < staged->count; i++)
        for (unsigned end = 0; end < 2; end++)
            if (st_directory_refs_equal(&staged->items[i].add.codings.ends[end].directory, directory))
                return true;
    return false;
}

sluice_status load_keys_find_orphans(load_job *job, bool *ret_found, sluice_error *err)
{
    *ret_found = false;
    for (uint32_t i = 0; job->keys && i < job->keys->all.count && !*ret_found; i++) {
        ad_directory_outcome outcome;
        PF_TRY(ad_directory_result(&job->runner, &job->keys->all, i, &outcome, err));
        const bool is_written = outcome.ref.keys > 0 && !outcome.is_reused;
        *ret_found = outcome.tries > 0 || (is_written && !is_named_by_fragment(&job->catalogue, &outcome.ref));
    }
    return SLUICE_OK;
}

/* ---- probes ---- */

static bool is_completely_coded(const wk_catalogue *rows, uint64_t table, unsigned end,
                                const st_directory_ref *directory)
{
    for (uint32_t i = 0; i < rows->count; i++) {
        const wk_staged *item = &rows->items[i];
        const st_coding *coding = &item->add.codings.ends[end];
        if (item->table != table || item->add.fragment.rows == 0)
            continue;
        if (coding->is_partial || !st_directory_refs_equal(&coding->directory, directory))
            return false;
    }
    return true;
}

static uint64_t count_live_rows(const wk_catalogue *rows, uint64_t table)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < rows->count; i++)
        if (rows->items[i].table == table)
            count += rows->items[i].add.fragment.rows - load_row_sets_count(rows->dead, i);
    return count;
}

/* Will each of a directory's `count` keys be a node once the plan is committed? */
static sluice_status are_keys_live(const load_job *job, const wk_probe *probe, const chosen_set *set, uint64_t count,
                                   bool *ret_are_live, sluice_error *err)
{
    const load_plan *plan = &job->plan;
    pf_sha256 nodes;

    *ret_are_live = false;
    if (st_row_set_count(probe->removed) > 0 || (set->has_stored && probe->node_alone))
        return SLUICE_OK;
    if (set->has_stored) { /* any staged nodes are committed as they are */
        PF_TRY(digest_nodes(plan->base, probe->node, &nodes, err));
        *ret_are_live = pf_sha256_equal(&nodes, &set->stored);
    } else if (job->spec->mode->as_staged) {
        *ret_are_live = true;
    } else { /* the mode has made its nodes of staged ones, at most one for each key */
        *ret_are_live =
            stored_rows(plan->base, probe->node) == 0 && count_live_rows(plan->checked, probe->node->table) == count;
    }
    return SLUICE_OK;
}

static sluice_status is_proven(const load_job *job, const wk_probe *probe, bool *ret_is_proven, sluice_error *err)
{
    const load_keys *keys = job->keys;
    const unsigned end = probe->plan.use == ST_RUN_TO;
    ad_directory_outcome outcome;

    *ret_is_proven = false;
    if (probe->rule != WK_RULE_ENDS || probe->of_names)
        return SLUICE_OK;
    const uint32_t directory = find_directory(job, probe->type, end);
    if (directory == keys->all.count)
        return SLUICE_OK;
    PF_TRY(ad_directory_result(&job->runner, &keys->all, directory, &outcome, err));
    if (outcome.ref.keys == 0 || !is_completely_coded(job->plan.checked, probe->type->table, end, &outcome.ref))
        return SLUICE_OK;
    return are_keys_live(job, probe, &keys->sets[keys->all.items[directory].set], outcome.ref.keys, ret_is_proven, err);
}

sluice_status load_keys_drop_probes(load_job *job, sluice_error *err)
{
    load_plan *plan = &job->plan;
    uint32_t kept = 0;

    PF_TRY(keys_get(job, err));
    if (!job->keys->may_code)
        return SLUICE_OK;
    PF_TRY(choice_get(job, err));
    for (uint32_t i = 0; i < plan->probe_count; i++) {
        bool is_needless = false;
        PF_TRY(is_proven(job, &plan->probes[i], &is_needless, err));
        if (!is_needless)
            plan->probes[kept++] = plan->probes[i];
    }
    plan->probe_count = kept;
    return SLUICE_OK;
}
