/*
 * The labels that a relationship type connects, where shared types hide them (leader.h).
 *
 * A sync or overwrite of a bare name must not delete relationships between other labels than its inputs connect. Usually the tables
 * show those labels (routes.c). A shared node type does not. So each task lists the *connections* of its rows, and the leader
 * compares them with the stored relationships at such nodes.
 *
 * A connection is a text: a connection_head, and the labels of the two endpoints, each with a zero byte.
 */
#include "ops/input/bind/leader.h"
#include "store/labels/element_text.h"

typedef struct connection_head {
    uint64_t label_hash; /* of the relationship type */
    size_t from_length;
} connection_head;

/* ---- the rows of the inputs ---- */

bool bind_spares_other_ends(const bind_state *binder, const bind_input *input)
{
    const st_source *label = input->source;
    const bool is_bare_label = !imp_is_label_name(input->name) && !input->only && !label->type && !label->alias;

    return input->edge && is_bare_label && bind_replaces(binder) && binder->base->open && !binder->job->options.where &&
           !bind_states_table(binder->request->job, input->name);
}

static bool has_shared_end(const st_schema *schema, const st_type_def *edges)
{
    return schema->types[edges->from].shared || schema->types[edges->to].shared;
}

bool bind_lists_connections(const bind_state *binder, const bind_input *input)
{
    if (!bind_spares_other_ends(binder, input) || !input->ends[BIND_FROM].source || !input->ends[BIND_TO].source)
        return false;
    for (uint32_t i = 0; i < input->source->part_count; i++)
        if (has_shared_end(binder->base, input->source->parts[i].type))
            return true;
    return false;
}

/* A node that the load creates counts as having the labels of its input. */
static sluice_status append_labels(bind_state *binder, const bind_element *node, pf_buffer *text, sluice_error *err)
{
    if (node->stored.reader) {
        PF_TRY(st_element_labels(node->stored, &binder->text, err));
        st_reader_limit_unpacked(node->stored.reader, (uint32_t)(node->stored.place >> 32), &binder->row_bytes);
        return pf_buffer_append(text, binder->text.data, binder->text.length, err);
    }
    const st_labels *labels = &binder->inputs[bind_piece_of(binder, node->row)->input].labels;
    for (uint32_t i = 0; i < labels->count; i++)
        PF_TRY(pf_buffer_append(text, labels->names[i], strlen(labels->names[i]) + 1, err));
    return SLUICE_OK;
}

sluice_status bind_note_connection(bind_state *binder, sluice_error *err)
{
    connection_head head = {binder->input->label_hash, 0};
    pf_buffer *text = &binder->bytes;

    PF_TRY(bind_set_text(text, &head, sizeof head, err));
    PF_TRY(append_labels(binder, &binder->ends[BIND_FROM], text, err));
    head.from_length = text->length - sizeof head;
    memcpy(text->data, &head, sizeof head);
    PF_TRY(append_labels(binder, &binder->ends[BIND_TO], text, err));
    return bind_texts_add(&binder->task->connections, st_bytes_of(text), &(uint32_t){0}, err);
}

sluice_status bind_take_connections(bind_leader *leader, co_result *result, sluice_error *err)
{
    bind_texts own = {0};
    sluice_status status = bind_texts_take(result, &own, err);

    for (uint32_t i = 1; status == SLUICE_OK && i <= own.ends.count; i++)
        status = bind_texts_add(&leader->connections, bind_texts_get(&own, i), &(uint32_t){0}, err);
    bind_texts_free(&own);
    return status;
}

/* ---- the stored relationships ---- */

typedef struct comparison {
    const bind_state *binder;
    const bind_input *input;
    st_snapshot *base;
    st_source *source;      /* the input's, in that base */
    pf_number_map accepted; /* by the hash of the labels of both endpoints */
    pf_buffer labels[2];    /* of the endpoints of the current relationship */
    uint64_t row_bytes;
} comparison;

/* Nodes without labels are alike too. */
static bool share_label(const pf_buffer *stored, const char *given, size_t length)
{
    for (const char *other = given; other < given + length; other += strlen(other) + 1)
        ST_EACH_LABEL(label, stored)
    if (strcmp(label, other) == 0)
        return true;
    return stored->length == 0 && length == 0;
}

/* Inputs without any row connect nothing. The limit of deletions judges those. */
static bool is_spared(const comparison *c)
{
    const bind_texts *all = &c->binder->leader->connections;
    bool has_rows = false;

    for (uint32_t i = 1; i <= all->ends.count; i++) {
        const st_datum text = bind_texts_get(all, i);
        const char *from = (const char *)text.bytes + sizeof(connection_head);
        connection_head head;
        memcpy(&head, text.bytes, sizeof head);
        if (head.label_hash != c->input->label_hash)
            continue;
        has_rows = true;
        if (share_label(&c->labels[BIND_FROM], from, head.from_length) &&
            share_label(&c->labels[BIND_TO], from + head.from_length, text.length - sizeof head - head.from_length))
            return false;
    }
    return has_rows;
}

/* Does an input such as [:KNOWS] or Person_KNOWS_City ask for this stored relationship by name? */
static sluice_status is_named(const bind_state *binder, st_snapshot *base, st_element edge, bool *ret_is,
                              sluice_error *err)
{
    *ret_is = false;
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count && !*ret_is; input++) {
        st_source *source = NULL;
        if (!input->starts_name || !input->edge || input->lists_connections ||
            !st_source_part(input->source, edge.reader->type->table))
            continue;
        PF_TRY(st_source_open(base, input->source->name, ST_WANT_EDGES, &source, err));
        const sluice_status status = st_source_has_row(source, edge.reader->type, edge.place, ret_is, err);
        st_source_close(source);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status refuse_edge(const comparison *c, st_element edge, sluice_error *err)
{
    const char *name = c->input->name;
    char alias[ST_ALIAS_BYTES];

    PF_TRY(st_row_type_name(c->base, edge.reader->type, edge.place, alias, err));
    (void)pf_fail_private(err, SLUICE_USAGE, "a relationship type also connects other labels than its inputs do",
                          "%s also has the rows of %s, between other labels than its inputs connect", name, alias);
    pf_hint(err,
            "write [:%s]=FILE to delete those rows; to keep them, name the labels that the file connects, as in "
            "FROM_%s_TO=FILE",
            name, name);
    return SLUICE_USAGE;
}

static sluice_status check_edge(comparison *c, st_element edge, sluice_error *err)
{
    const st_type_def *type = edge.reader->type;
    uint64_t hash = 0;
    bool belongs = false;

    PF_TRY(st_source_has_row(c->source, type, edge.place, &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    for (uint32_t end = BIND_FROM; end <= BIND_TO; end++) {
        st_element node;
        st_column keys;
        uint64_t row = 0;
        PF_TRY(st_element_column(edge, end, &keys, &row, err));
        PF_TRY(st_edge_node(c->base, type, end, &keys, row, &node, err));
        PF_TRY(st_element_labels(node, &c->labels[end], err));
        hash = st_mix(hash) + pf_xxh64_of(c->labels[end].data, c->labels[end].length);
    }
    if (pf_number_map_find(&c->accepted, hash) != PF_NO_POSITION)
        return SLUICE_OK;
    bool is_covered = !is_spared(c);
    if (!is_covered)
        PF_TRY(is_named(c->binder, c->base, edge, &is_covered, err));
    if (!is_covered)
        return refuse_edge(c, edge, err);
    return pf_number_map_add(&c->accepted, hash, 0, err);
}

static sluice_status check_table(comparison *c, uint64_t table, sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(c->base, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++)
        for (uint64_t row = 0; row < reader->list.fragments[i].fragment.rows; row++) {
            if (row % ST_WATCH_ROWS == 0)
                PF_TRY(imp_check_in(c->binder->job, err));
            if (reader->list.dead[i] && st_row_set_contains(reader->list.dead[i], row))
                continue;
            PF_TRY(check_edge(c, (st_element){reader, ST_PLACE(i, row)}, err));
            st_reader_limit_unpacked(reader, i, &c->row_bytes);
        }
    return SLUICE_OK;
}

sluice_status bind_check_connections(const bind_state *binder, const bind_input *input, st_snapshot *base,
                                     sluice_error *err)
{
    comparison c = {binder, input, .base = base};
    sluice_status status = SLUICE_OK;

    PF_TRY(st_source_open_scope(base, &input->source->scope, &c.source, err));
    for (const st_part *part = c.source->parts; part < c.source->parts + c.source->part_count; part++)
        if (has_shared_end(c.source->schema, part->type))
            PF_GOTO(status, done, check_table(&c, part->type->table, err));
done:
    st_source_close(c.source);
    pf_number_map_free(&c.accepted);
    pf_buffer_free(&c.labels[BIND_FROM]);
    pf_buffer_free(&c.labels[BIND_TO]);
    return status;
}
