/*
 * An upsert deletes nothing, so it would keep the edge of a reference that a row no longer has. So it moves the edge:
 * the load deletes the stale edges, and gets only those that the graph lacks. If it cannot know all edges of a row, it is refused.
 *
 * For each edge type that links fill, the inputs' rows go into a set, and their edges into another that counts them. A stored
 * edge is stale if its source is among those rows, and the inputs have fewer such edges than the graph.
 */
#include "ops/input/import/extract.h"
#include "ops/input/import/recall.h"

#define IDS_STEP 4096u

/* The last row of a key wins an upsert. So every pass after ADD_ALL_ROWS skips the rows whose key occurs again later. */
typedef enum link_pass { ADD_ALL_ROWS, ADD_LAST_ROWS, PROBE_SOURCES, WRITE_NEW_EDGES } link_pass;

typedef enum mention_kind {
    SOURCE,
    DEFAULT_SOURCE,
    LINKED_ROW,
    EDGE,
    SINGLE_EDGE,
    STORED_EDGE
} mention_kind; /* a mention's tag */

typedef struct link_check {
    imp_job *job;
    const st_type_def *type;
    uint32_t sources;             /* set of keys; an entry has the place of its last row, whose number is row_hash */
    uint32_t edges;               /* set of pairs of keys; row_hash counts them */
    const st_column_spec *target; /* the edges' second column */
    st_column_builder *composite; /* for one value of it, if that is a composite key; else NULL */
    imp_stored stored;
    imp_example refused; /* the first row whose old edge would stay */
    bool has_repeated_rows;

    /* If edges move */
    imp_stream *stale; /* the ids of those to delete; NULL: none may be */
    uint32_t present;  /* like `edges`, of the graph */
    uint32_t written;

    /* Of the row that is being read */
    link_pass pass;
    const imp_table *table;
    const imp_mapping *mapping;
    imp_key source;
    uint64_t targets; /* the sum of their hashes */
} link_check;

static sluice_status refuse(const link_check *check, sluice_error *err)
{
    const imp_table *table = check->refused.table;
    const char *columns = "";

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        if (m->type == check->type && imp_linked_property(check->job, table, m))
            columns = imp_format(check->job, "%s%s%s", columns, columns[0] ? " or " : "",
                                 table->columns[m->members[1].columns[0]].name);
    return imp_fail(table, check->refused.line, SLUICE_CONSTRAINT_CARDINALITY,
                    "--mode sync replaces such edges, given all rows; or give each row once, and first delete "
                    "its old edge with `load --mode delete`",
                    err, "column %s: the reference changes, and an upsert would keep the row's old edge of %s", columns,
                    check->type->name);
}

/* Makes job->key, which is a target's, that of the edge. */
static sluice_status append_source(imp_job *job, const imp_key *source, sluice_error *err)
{
    PF_TRY(pf_buffer_append(&job->key, &source->hash, sizeof source->hash, err));
    return pf_buffer_append(&job->key, &source->check, sizeof source->check, err);
}

/* As imp_split writes the rows of a link. `to` replaces the cell of a reference in one column. */
static sluice_status write_edge(const link_check *check, const wk_cell *to, sluice_error *err)
{
    const imp_mapping *mapping = check->mapping;
    pf_buffer *row = &check->job->key;

    row->length = 0;
    for (uint32_t i = 0; i < mapping->count; i++) {
        const wk_cell *cell = i == mapping->target_field ? to : &check->table->cells[mapping->sources[i]];
        PF_TRY(imp_put_field(row, cell->text, cell->length, cell->kind > WK_CELL_BARE, err));
    }
    PF_TRY(pf_buffer_append_format(row, err, "%llu\n", (unsigned long long)check->table->line));
    return imp_stream_put(check->mapping->stream, row->data, row->length, err);
}

/* Makes job->key that of a reference, as imp_key_of_stored does for the endpoint. */
static sluice_status set_target_key(const link_check *check, const wk_cell *key, sluice_error *err)
{
    sluice_error error = {0};
    st_column parsed;

    if (check->mapping->members[1].count > 1)
        return imp_key_of_row(check->job, check->table, &check->job->schema->types[check->type->to],
                              &check->mapping->members[1], err);
    if (!check->composite)
        return imp_key_set(check->job, key, check->target->type == ST_ROW_ID ? ST_UINT64 : check->target->type, err);
    st_builder_truncate(check->composite, 0);
    if (st_value_parse(check->target, key->text, key->length, check->composite, &error) != SLUICE_OK)
        return imp_key_set(check->job, key, ST_STRING, err); /* the loader reports it */
    st_builder_view(check->composite, &parsed);
    return imp_key_of_stored(check->job, &parsed, 1, 0, err);
}

/* ---- the sets ---- */

static void note_refused(link_check *check, const imp_key *place, uint64_t row)
{
    const imp_example at = {"", &check->job->tables[place->table], place->line, row};

    if (imp_example_precedes(&at, &check->refused))
        check->refused = at;
}

static uint64_t count_edges(const imp_job *job, imp_key edge, uint32_t set)
{
    edge.set = set;
    const imp_key *entry = imp_key_lookup(job, &edge);
    return entry ? entry->row_hash : 0;
}

static sluice_status combine(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                             sluice_error *err)
{
    link_check *check = context;

    switch ((mention_kind)mention->tag) {
    case LINKED_ROW:
        check->has_repeated_rows |= !is_new;
        if (entry->row_hash != mention->key.row_hash && !check->stale)
            note_refused(check, &mention->key, mention->row);
        *entry = mention->key;
        break;
    case SOURCE:
        *entry = mention->key;
        break;
    case DEFAULT_SOURCE: /* it omits the column, so it replaces no earlier row */
        break;
    case EDGE:
        entry->row_hash++;
        break;
    case SINGLE_EDGE:
        entry->row_hash += entry->row_hash == 0;
        break;
    case STORED_EDGE:
        if (++entry->row_hash > count_edges(job, mention->key, check->edges))
            return imp_stream_put(check->stale, &mention->row, sizeof mention->row, err);
    }
    return SLUICE_OK;
}

static sluice_status check_stored_edge(imp_job *job, void *context, const imp_stored_row *row, sluice_error *err)
{
    link_check *check = context;

    PF_TRY(imp_key_of_stored(job, row->columns, 1, row->row, err));
    const imp_key *found = imp_key_find(job, check->sources);
    if (!found)
        return SLUICE_OK;
    const imp_key source = *found;
    PF_TRY(imp_key_of_stored(job, &row->columns[1], 1, row->row, err));
    PF_TRY(append_source(job, &source, err));
    if (check->stale)
        return imp_collect(job, &(imp_mention){imp_key_digest(job, check->present), row->id, .tag = STORED_EDGE}, err);
    if (imp_key_find(job, check->edges))
        return SLUICE_OK;
    PF_TRY(imp_tally(job, &check->refused, sizeof check->refused, imp_merge_example, err));
    note_refused(check, &source, source.row_hash);
    return SLUICE_OK;
}

/* ---- the rows of the inputs ---- */

static sluice_status write_if_new(link_check *check, const wk_cell *key, sluice_error *err)
{
    imp_job *job = check->job;
    const imp_key edge = imp_key_digest(job, 0);
    const uint64_t wanted = count_edges(job, edge, check->edges), present = count_edges(job, edge, check->present);
    bool is_new = false;

    if (wanted > present)
        PF_TRY(imp_rank_mention(job, check->table, imp_key_digest(job, check->written),
                                (uint32_t)(wanted - present) & INT32_MAX, &is_new, err));
    return is_new ? write_edge(check, key, err) : SLUICE_OK;
}

static sluice_status add_edge(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err)
{
    link_check *check = context;

    if (fault && check->pass == WRITE_NEW_EDGES) /* as imp_split has, into the stream that this one replaces */
        return imp_put_rejected(check->job, check->table, check->mapping, fault, fault->code, err);
    if (!key)
        return SLUICE_OK;
    PF_TRY(set_target_key(check, key, err));
    check->targets += imp_key_digest(check->job, 0).hash | 1;
    PF_TRY(append_source(check->job, &check->source, err));
    if (check->pass == WRITE_NEW_EDGES)
        return write_if_new(check, key, err);
    const bool is_single = check->type->identity == ST_EDGE_KEYED || check->mapping->distinct;
    return imp_collect(check->job,
                       &(imp_mention){imp_key_digest(check->job, check->edges), .tag = is_single ? SINGLE_EDGE : EDGE},
                       err);
}

/* Counts the columns of the reference that the row omits, and those that it gives besides its own key. */
static void count_references(const imp_table *table, const imp_mapping *mapping, uint32_t *ret_absent,
                             uint32_t *ret_given)
{
    const imp_key_columns *from = &mapping->members[0], *to = &mapping->members[1];

    *ret_absent = *ret_given = 0;
    for (uint32_t i = 0; i < to->count; i++) {
        bool is_key = false;
        for (uint32_t k = 0; k < from->count; k++)
            is_key |= from->columns[k] == to->columns[i];
        if (table->cells[to->columns[i]].kind == WK_CELL_ABSENT)
            ++*ret_absent;
        else if (!is_key)
            ++*ret_given;
    }
}

/* job->key is the key of the row. */
static sluice_status add_edges(link_check *check, sluice_error *err)
{
    const imp_mapping *mapping = check->mapping;

    check->source = imp_key_digest(check->job, 0);
    check->targets = 0;
    if (mapping->form || mapping->omits_dangling)
        return imp_each_target(check->job, check->table, mapping, add_edge, check, err);
    if (!imp_selects(check->job, check->table, mapping) || !imp_has_values(check->table, &mapping->members[1]))
        return SLUICE_OK;
    return add_edge(check, &check->table->cells[mapping->members[1].columns[0]], NULL, err); /* "" is a key too */
}

/* The files of one link share a set, so that a row in two of them is compared with itself. */
static sluice_status add_linked_row(link_check *check, mention_kind kind, sluice_error *err)
{
    imp_mention mention = imp_mention_of(check->job, check->table, check->sources);

    if (!check->stored.is_probed)
        PF_TRY(imp_stored_seek(check->job, &check->stored, err));
    PF_TRY(add_edges(check, err));
    mention.tag = kind;
    mention.key.row_hash = mention.row;
    PF_TRY(imp_collect(check->job, &mention, err));
    mention.tag = LINKED_ROW;
    mention.key.set = check->mapping->link_rows;
    mention.key.row_hash = check->targets;
    return imp_collect(check->job, &mention, err);
}

static sluice_status read_row(void *context, imp_table *table, sluice_error *err)
{
    link_check *check = context;

    check->table = table;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        if (m->type != check->type || !m->link_rows || !imp_has_link_source(table, m))
            continue;
        if (imp_is_skipped(check->job, table, &check->job->schema->types[check->type->from]))
            continue;
        uint32_t absent, given;
        bool takes_default;
        PF_TRY(imp_fill_defaults(check->job, table, m, &takes_default, err));
        count_references(table, m, &absent, &given);
        if (absent > 0 && given > 0)
            return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX, "add the others", err,
                            "the row has only some of the columns from which the edges %s come", check->type->name);
        if (absent > 0)
            continue;
        check->mapping = m;
        PF_TRY(imp_key_of_row(check->job, table, &check->job->schema->types[check->type->from], &m->members[0], err));
        if (check->pass == ADD_ALL_ROWS) {
            PF_TRY(add_linked_row(check, takes_default ? DEFAULT_SOURCE : SOURCE, err));
            continue;
        }
        const imp_key *last = imp_key_find(check->job, check->sources);
        if (!last || last->table != table->number || last->row_hash != table->row)
            continue;
        if (check->pass == PROBE_SOURCES)
            return imp_stored_seek(check->job, &check->stored, err);
        PF_TRY(add_edges(check, err));
    }
    return SLUICE_OK;
}

static uint64_t count_linked_rows(void *context, const imp_table *table)
{
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        if (m->type == ((const link_check *)context)->type && m->link_rows)
            return IMP_ALL_ROWS;
    return 0;
}

static sluice_status read_piece(void *context, imp_piece *piece, sluice_error *err)
{
    piece->scan.each = read_row;
    piece->scan.context = context;
    piece->scan.shows_records = ((const link_check *)context)->job->options.skip_bad_rows;
    return imp_scan_run(&piece->scan, err);
}

static sluice_status read_rows(link_check *check, link_pass pass, sluice_error *err)
{
    const imp_combiner combiner = {check, combine, .counts = true, .ranks = pass == WRITE_NEW_EDGES,
                                   .tallies = {{&check->has_repeated_rows, sizeof(bool), imp_merge_flags},
                                               {&check->refused, sizeof check->refused, imp_merge_example}}};

    check->pass = pass;
    PF_TRY(imp_pass_run(check->job, &(imp_pass){check, count_linked_rows, read_piece, .combiner = combiner}, err));
    return check->refused.shown ? refuse(check, err) : SLUICE_OK;
}

/* ---- one type of edges ---- */

/* Is it a link whose references are the endpoints? A plan may also give the positions of rows. */
static bool is_comparable_link(imp_job *job, const imp_table *table, const imp_mapping *m)
{
    return imp_linked_property(job, table, m) && !m->from_row && !m->by_position[1];
}

static bool has_only_endpoints(const imp_mapping *m)
{
    return m->count == m->members[0].count + m->members[1].count;
}

/* Does each row of the inputs say what all its edges of this type are? Not if another column or file also fills the type. */
static bool can_move(imp_job *job, const st_type_def *type)
{
    const uint32_t recorded = imp_count_recalled_links(job, type->name);
    bool has_links = false;

    if (!job->recall || !st_schema_find(job->base, type->name))
        return false;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        uint32_t links = 0;
        bool may_omit = table->json; /* a column, in some row */
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type == type && !(is_comparable_link(job, table, m) && has_only_endpoints(m)))
                return false;
            links += m->type == type;
            may_omit |= m->type == type && m->properties;
        }
        if (links > 0 && (links < recorded || (may_omit && links > 1)))
            return false;
        has_links |= links > 0;
    }
    return has_links;
}

/* Sets link_rows in the type's mappings. False if it has no link. */
static bool mark_links(imp_job *job, const st_type_def *type)
{
    const imp_mapping *previous = NULL;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type != type || !is_comparable_link(job, table, m))
                continue;
            m->link_rows = previous && memcmp(&previous->members[1], &m->members[1], sizeof *m->members) == 0
                               ? previous->link_rows
                               : ++job->sets;
            previous = m;
        }
    return previous != NULL;
}

/* Gives the loader the streams that the next pass writes, instead of those of imp_split. */
static sluice_status replace_streams(const link_check *check, sluice_error *err)
{
    imp_job *job = check->job;
    co_load_input *input = (void *)job->inputs.data;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++, input++) {
            if (m->type != check->type)
                continue;
            PF_ASSERT(input->source == &m->stream->source);
            PF_TRY(imp_stream_new(job, &m->stream, err));
            input->source = &m->stream->source;
        }
    return SLUICE_OK;
}

static sluice_status list_stale_edges(const link_check *check, co_load_moved *moved, sluice_error *err)
{
    const wk_source *source = &check->stale->source;
    uint64_t ids[IDS_STEP];

    *moved = (co_load_moved){.type = check->type->name};
    PF_TRY(st_row_set_new(&moved->ids, err));
    check->job->options.moved_count++;
    PF_TRY(imp_streams_flush(check->job, err));
    for (uint64_t at = 0; at < source->size; at += sizeof ids) {
        const size_t length = source->size - at < sizeof ids ? (size_t)(source->size - at) : sizeof ids;
        PF_TRY(wk_source_read(source, at, ids, length, err));
        for (size_t i = 0; i < length / sizeof *ids; i++)
            PF_TRY(st_row_set_add(moved->ids, ids[i], err));
    }
    return SLUICE_OK;
}

/* `moved` is room for the job's list. */
static sluice_status compare_edges(link_check *check, co_load_moved *moved, sluice_error *err)
{
    imp_job *job = check->job;

    check->stored = (imp_stored){check->type->name, NULL, IMP_ON_SOUGHT, check_stored_edge,
                                 .combiner = {check, combine, .counts = true}};
    PF_TRY(imp_stored_open(job, &check->stored, err));
    if (can_move(job, check->type))
        PF_TRY(imp_stream_new(job, &check->stale, err));
    PF_TRY(read_rows(check, ADD_ALL_ROWS, err));
    if (check->has_repeated_rows) {
        check->edges = ++job->sets;
        PF_TRY(read_rows(check, ADD_LAST_ROWS, err));
    }
    PF_TRY(check->stored.is_probed ? read_rows(check, PROBE_SOURCES, err) : imp_stored_scan(job, &check->stored, err));
    if (check->refused.shown)
        return refuse(check, err);
    if (!check->stale)
        return SLUICE_OK;
    PF_TRY(list_stale_edges(check, &moved[job->options.moved_count], err));
    PF_TRY(replace_streams(check, err));
    PF_TRY(read_rows(check, WRITE_NEW_EDGES, err));
    return imp_streams_flush(job, err);
}

static sluice_status check_type(imp_job *job, const st_type_def *type, co_load_moved *moved, sluice_error *err)
{
    link_check check = {job,
                        type,
                        .sources = job->sets + 1,
                        .edges = job->sets + 2,
                        .present = job->sets + 3,
                        .written = job->sets + 4};
    st_column_spec *columns = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;

    job->sets += 4;
    PF_TRY(st_type_columns(job->schema, type, &columns, &count, err));
    check.target = &columns[1];
    if (check.target->type == ST_STRUCT)
        status = st_column_builder_new(check.target, &check.composite, err);
    if (status == SLUICE_OK)
        status = compare_edges(&check, moved, err);
    st_column_builder_free(check.composite);
    st_type_columns_free(columns, count);
    return status;
}

sluice_status imp_check_links(imp_job *job, sluice_error *err)
{
    co_load_moved *moved;

    PF_TRY(imp_check_link_targets(job, err));
    if (job->options.mode != CO_LOAD_UPSERT)
        return SLUICE_OK;
    imp_forget_moves(job);
    IMP_NEW(job, moved, job->schema->type_count);
    job->options.moved = moved;
    sluice_status status = imp_lookups_open(job, err);
    for (uint32_t i = 0; i < job->schema->type_count && status == SLUICE_OK; i++)
        if (job->schema->types[i].edge && mark_links(job, &job->schema->types[i]))
            status = check_type(job, &job->schema->types[i], moved, err);
    imp_keys_clear(job);
    return status;
}
