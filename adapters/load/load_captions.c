/* See load_captions.h. */
#include "adapters/load/load_captions.h"
#include "platform/utf8_boundary.h"
#include <stdio.h>

bool load_edges_have_captions(const st_schema *schema, const st_type_def *type)
{
    const st_type_def *from = &schema->types[type->from], *to = &schema->types[type->to];

    return from->key_count > 0 && to->key_count > 0 && (st_has_generated_key(from) || st_has_generated_key(to));
}

static void put_caption(bool of_edge, const pf_buffer *pattern, char ret_caption[LOAD_CAPTION_ROOM])
{
    const size_t room = LOAD_CAPTION_ROOM - sizeof "edge ...";
    const size_t length = pattern->length <= room ? pattern->length : pf_utf8_character_start(pattern->data, room);

    (void)snprintf(ret_caption, LOAD_CAPTION_ROOM, "%s %.*s%s", of_edge ? "edge" : "node", (int)length,
                   (const char *)pattern->data, length < pattern->length ? "..." : "");
}

sluice_status load_caption_stored(const load_job *job, st_element row, char ret_caption[LOAD_CAPTION_ROOM],
                                  sluice_error *err)
{
    const bool is_edge = row.reader->type->edge;
    pf_buffer pattern = {0}, scratch = {0};
    const sluice_status status = is_edge ? st_edge_pattern(job->plan.base, row, &scratch, &pattern, err)
                                         : st_node_pattern(row, &scratch, &pattern, err);

    if (status == SLUICE_OK)
        put_caption(is_edge, &pattern, ret_caption);
    pf_buffer_free(&pattern);
    pf_buffer_free(&scratch);
    return status;
}

static sluice_status caption_staged_node(const load_job *job, const st_type_def *type, const wk_event *event,
                                         char ret_caption[LOAD_CAPTION_ROOM], sluice_error *err)
{
    const st_fragment_info *info = &job->plan.checked->items[event->item].add.fragment;
    pf_buffer pattern = {0}, scratch = {0};
    st_fragment *fragment = NULL;
    st_column *columns = NULL;
    uint32_t batch = 0;
    uint64_t row = 0;
    sluice_status status;

    PF_GOTO(status, done, PF_NEW(columns, type->property_count, err));
    PF_GOTO(status, done, st_fragment_open(job->runner.spool.volume, type->table, info, &fragment, err));
    st_fragment_locate(fragment, event->position, &batch, &row);
    for (uint32_t i = 0; i < type->property_count; i++)
        PF_GOTO(status, done, st_fragment_column(fragment, batch, i, &columns[i], err));
    PF_GOTO(status, done, st_node_pattern_in(job->payload.schema, type, columns, row, &scratch, &pattern, err));
    put_caption(false, &pattern, ret_caption);
done:
    st_fragment_close(fragment);
    free(columns);
    pf_buffer_free(&pattern);
    pf_buffer_free(&scratch);
    return status;
}

/* The row of `type` in the base that has the probed key of the refused row. Without one, ret_row->reader is NULL. */
static sluice_status find_stored(const load_job *job, const wk_event *event, const st_type_def *type,
                                 st_element *ret_row, sluice_error *err)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    st_table_reader *reader = NULL;
    wk_side *side = NULL;
    uint32_t staged = 0, fragment = 0;
    uint64_t position = 0;
    bool found = false;
    wk_key key;
    sluice_status status;

    PF_TRY(st_table_reader_get(job->plan.base, type->table, &reader, err));
    PF_TRY(wk_side_of_load(job->runner.spool.volume, probe->type, job->plan.checked, &side, err));
    while (wk_side_item(side, staged) != event->item)
        staged++;
    PF_GOTO(status, done, wk_side_key(side, &probe->plan, staged, event->position, &key, err));
    status = st_table_find_key(reader, key.columns, key.count, key.row, &found, &fragment, &position, err);
    *ret_row = (st_element){found ? reader : NULL, ST_PLACE(fragment, position)};
done:
    wk_side_close(side);
    return status;
}

/* Without a binder, the input has the key itself. So it has if the key is missing from the base, or taken there by an insert. */
static bool hides_key(const load_job *job, const wk_probe *probe, const wk_event *event)
{
    if (!job->layout || probe->of_names || probe->must_exist || probe->rule == WK_RULE_UNIQUE)
        return false;
    return (probe->rule != WK_RULE_KEY && probe->rule != WK_RULE_IDENTITY) || !event->other_in_base ||
           job->spec->options->where;
}

sluice_status load_caption_refused(const load_job *job, const wk_event *event, char ret_caption[LOAD_CAPTION_ROOM],
                                   sluice_error *err)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    const st_type_def *type = probe->rule == WK_RULE_ENDS || probe->rule == WK_RULE_COUNTS ? probe->node : probe->type;
    st_element row = {0};

    ret_caption[0] = '\0';
    if (!hides_key(job, probe, event) ||
        !(type->edge ? load_edges_have_captions(job->payload.schema, type) : st_has_generated_key(type)))
        return SLUICE_OK;
    (void)snprintf(ret_caption, LOAD_CAPTION_ROOM, "the %s", type->edge ? "edge" : "node");
    if (job->spec->options->skip_bad_rows && probe->rule != WK_RULE_DELETE) /* which ends any load */
        return SLUICE_OK;
    PF_TRY(find_stored(job, event, type, &row, err));
    if (row.reader)
        return load_caption_stored(job, row, ret_caption, err);
    return probe->rule == WK_RULE_KEY ? caption_staged_node(job, type, event, ret_caption, err) : SLUICE_OK;
}
