/*
 * A row that a probe refuses, as a fault with its place and its words: the record is read again, since a message shows
 * the key as it stands in the file. A generated key that is not there is replaced by a caption (load_captions.h).
 */
#include "adapters/load/load_captions.h"
#include "adapters/load/load_carried.h"
#include "platform/reason.h"
#include "worker/ingest/hints.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct key_words { /* what a record says about a key */
    const load_job *job;
    uint32_t input;
    const wk_run_plan *plan;
    bool of_names;    /* the load-local name, rather than a key */
    uint32_t column;  /* the first input column of the key */
    char names[256];  /* "column id", "columns from, to" */
    char values[400]; /* "\"7\"", "\"7\", \"x\"" */
    uint32_t fields;
    uint32_t directories; /* among those, the values that come from a COLUMN=VALUE directory */
} key_words;

static void add_word(char *list, size_t room, const char *word)
{
    size_t used = strlen(list);
    (void)snprintf(list + used, room - used, "%s%s", used ? ", " : "", word);
}

static void add_field(key_words *words, wk_record *record, uint32_t field)
{
    const load_file *file = &words->job->files[words->input];
    char shown[WK_SHOWN_ROOM];
    size_t length;
    const char *text = file->input.format->text(&file->input, record, field, &length);

    if (words->fields++ == words->directories)
        words->column = field;
    add_word(words->names, sizeof words->names, record->mapping->targets[field].name);
    add_word(words->values, sizeof words->values, wk_shown(text, length, shown));
}

static void add_directory(key_words *words, const wk_partition *directory)
{
    char shown[WK_SHOWN_ROOM];

    words->fields++;
    words->directories++;
    add_word(words->names, sizeof words->names, directory->name);
    add_word(words->values, sizeof words->values, wk_shown(directory->value, strlen(directory->value), shown));
}

/* The fields of the key in the order of its members, wherever they stand in the file. */
static void take_words(key_words *words, wk_record *record)
{
    const wk_mapping *mapping = record->mapping;

    for (uint32_t k = 0; k < words->plan->count; k++) {
        const uint32_t column = words->plan->columns[k];
        const wk_partition *directory = mapping->partitions && !words->of_names ? mapping->partitions[column] : NULL;
        if (directory && directory->value)
            add_directory(words, directory);
        for (uint32_t member = 0; member < ST_KEY_MEMBERS_MAX; member++)
            for (uint32_t i = 0; i < record->kept; i++) {
                const wk_target *target = &mapping->targets[i];
                if (words->of_names
                        ? target->names == WK_NAMES_ROW && member == 0
                        : target->names >= WK_NAMES_FROM && member == 0 && target->column == words->plan->columns[k])
                    add_field(words, record, i);
                if (words->of_names || target->column != words->plan->columns[k])
                    continue;
                if ((target->kind == WK_TARGET_COLUMN && member == 0) ||
                    (target->kind == WK_TARGET_MEMBER && target->member == member))
                    add_field(words, record, i);
            }
    }
}

static sluice_status find_origin(const load_job *job, const wk_catalogue *rows, uint32_t item, uint64_t position,
                                 load_origin *ret_origin, sluice_error *err)
{
    wk_origin staged;

    PF_TRY(wk_catalogue_origin(rows, item, position, &staged, err));
    *ret_origin = load_origin_of(job, staged.chunk, staged.record);
    return SLUICE_OK;
}

static sluice_status visit(load_job *job, load_origin origin, wk_record_fn *each, void *context, sluice_error *err)
{
    const wk_chunk_view view = load_chunk_view(job, origin.input, origin.chunk);
    return wk_chunk_visit(&view, &origin.record, 1, each, context, err);
}

static sluice_status take_line(void *context, wk_record *record, sluice_error *err)
{
    uint64_t *line = context;

    (void)err;
    *line = record->line;
    return SLUICE_OK;
}

/* Of a load in parts, where lines are not known: a record's number among the data rows of its input, from 1. */
static uint64_t row_number(const load_job *job, const wk_staged *item, load_origin origin)
{
    uint64_t before = 0;

    if (origin.input != item->argument)
        return origin.record + 1;
    for (const wk_staged *chunk = job->catalogue.items; chunk < job->catalogue.items + job->catalogue.count; chunk++)
        if (chunk->argument == item->argument && chunk->chunk < item->chunk)
            before += chunk->records;
    return before + origin.record - item->first_record + 1;
}

sluice_status load_fault_locate(load_job *job, const wk_staged *item, wk_fault *fault, sluice_error *err)
{
    const load_origin origin = load_origin_of(job, item, fault->record);

    PF_ASSERT(fault->argument == item->argument);
    fault->argument = origin.input;
    fault->record = origin.record;
    if (load_commits_parts(job)) {
        const wk_fault said = *fault;
        wk_fault_set(fault, said.code, "row %" PRIu64 ": %s", row_number(job, item, origin), said.text);
        return SLUICE_OK;
    }
    return visit(job, origin, take_line, &fault->line, err);
}

/* The line on which a staged row of a skipping load began. */
static sluice_status read_line(load_job *job, uint32_t item, uint64_t position, uint64_t *ret_line, sluice_error *err)
{
    const wk_staged *staged = &job->catalogue.items[item];
    uint64_t number = wk_staged_record(staged, position) - staged->first_record;
    uint32_t line = (uint32_t)number;

    if (staged->lines_listed) {
        if (job->lines.file == NULL || job->lines.item != item) {
            char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
            (void)pf_close(job->lines.file, NULL); /* only read */
            job->lines.file = NULL;
            load_side_file(job, "lines", item, name);
            wk_spool_path(&job->runner.spool, name, path);
            PF_TRY(pf_open(job->runner.spool.volume, path, PF_READ, &job->lines.file, err));
            job->lines.item = item;
        }
        PF_TRY(pf_read_exact(job->lines.file, number * sizeof line, &line, sizeof line, err));
    }
    *ret_line = staged->first_line + line;
    return SLUICE_OK;
}

/* "line 5", "line 5 of other.csv". */
static sluice_status other_place(load_job *job, const wk_event *event, uint32_t input, char *ret_text, size_t room,
                                 const char **ret_path, sluice_error *err)
{
    const wk_catalogue *rows = load_probe_rows(job, &job->plan.probes[event->probe]);
    load_origin other;
    uint64_t line = 0;

    PF_TRY(find_origin(job, rows, event->other_item, event->other_position, &other, err));
    if (job->spec->options->skip_bad_rows) /* there may be many: the row tasks have kept the lines */
        PF_TRY(read_line(job, event->other_item, event->other_position, &line, err));
    else
        PF_TRY(visit(job, other, take_line, &line, err));
    const char *path = *ret_path = load_locate(job->spec, other.input, &line);
    const bool same = other.input == input && !load_joins_files(job->spec, input);
    (void)snprintf(ret_text, room, "line %" PRIu64 "%s%s", line, same ? "" : " of ", same ? "" : path);
    return SLUICE_OK;
}

/* An upsert refuses a type without a key, and a skipping load would add its rows again. */
static void hint_existing(const load_job *job, wk_fault *fault)
{
    for (uint32_t i = 0; !job->spec->parts && i < job->spec->input_count; i++) {
        const st_type_def *type = job->files[i].columns.type;
        if (wk_type_has_key(type))
            continue;
        wk_hint(fault, "--mode sync makes the types equal to the input; no key detects duplicates in %.200s",
                type->name);
        return;
    }
    wk_hint(fault, "--mode upsert updates existing rows, --on-error skip skips them");
    fault->reason = PF_REASON_KEY_EXISTS;
}

static void say_of_key(const load_job *job, const wk_event *event, const char *subject, const char *other,
                       wk_fault *fault)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    const char *in_type = probe->type->shared ? "" : " in type ", *type = probe->type->shared ? "" : probe->type->name;

    if (probe->must_exist) {
        wk_fault_set(fault, SLUICE_NOT_FOUND, "%s does not exist%s%s", subject, in_type, type);
        wk_hint(fault, "--on-error skip deletes the rows that exist and reports the other keys");
        fault->reason = PF_REASON_BAD_ROW;
    } else if (probe->last_counts) {
        wk_fault_set(fault, SLUICE_KEY_CONFLICT, "%s is superseded by %s, which is skipped", subject, other);
    } else if (event->other_in_base && job->spec->options->where) {
        wk_fault_set(fault, SLUICE_KEY_CONFLICT, "%s exists%s%s, in a row outside --where", subject, in_type, type);
        wk_hint(fault, "widen --where to cover that row, or first move it with --mode upsert");
    } else if (event->other_in_base) {
        wk_fault_set(fault, SLUICE_KEY_CONFLICT, "%s already exists%s%s", subject, in_type, type);
        hint_existing(job, fault);
        fault->repeats = true;
    } else {
        wk_fault_set(fault, SLUICE_KEY_CONFLICT, "%s is already on %s", subject, other);
    }
}

static void say_of_unique(const load_job *job, const wk_event *event, const char *subject, const char *other,
                          wk_fault *fault)
{
    const st_type_def *type = job->plan.probes[event->probe].type;

    if (!event->other_in_base) {
        wk_fault_set(fault, SLUICE_CONSTRAINT_UNIQUE, "%s is already on %s", subject, other);
        return;
    }
    wk_fault_set(fault, SLUICE_CONSTRAINT_UNIQUE, "%s already exists%s%s", subject, type->shared ? "" : " in type ",
                 type->shared ? "" : type->name);
    fault->repeats = st_has_generated_key(type); /* then such a value identifies the row */
    if (job->spec->options->where)
        wk_hint(fault,
                "if that row is outside the filter, widen --where to cover it, or first move it with --mode upsert");
}

/* A binder has found the node that has a caption, so only this load can have removed it. */
static void say_of_endpoint(const wk_probe *probe, const char *columns, const char *values, const char *caption,
                            wk_fault *fault)
{
    char word[PF_WORD_BYTES];

    if (caption[0])
        wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT, "%s: %s is deleted or skipped by this load", columns, caption);
    else
        wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT, "%s: there is no %s with the %s %s (edge type %s)", columns,
                     probe->node->name,
                     probe->node_named             ? "name"
                     : probe->node->key_count == 0 ? "row id"
                                                   : "key",
                     values, probe->type->name);
    fault->reason = PF_REASON_NO_ENDPOINT;
    if (!probe->node_named && probe->node->key_count == 0)
        wk_hint(fault, "%.80s has no key: edges name its nodes by _row_id, which `sluice scan GRAPH %s` shows",
                probe->node->name, pf_word(word, probe->node->name));
}

/* The event's `other` is one of those edges. */
static sluice_status say_of_edges(const load_job *job, const wk_event *event, const char *subject, wk_fault *fault,
                                  sluice_error *err)
{
    const st_type_def *type = job->plan.probes[event->probe].joined;
    st_element edge = {.place = ST_PLACE(event->other_item, event->other_position)};
    char caption[LOAD_CAPTION_ROOM];

    if (load_edges_have_captions(job->payload.schema, type)) {
        PF_TRY(st_table_reader_get(job->plan.base, type->table, &edge.reader, err));
        PF_TRY(load_caption_stored(job, edge, caption, err));
        wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT, "%s still has edges, such as the %s", subject, caption);
    } else {
        wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT, "%s still has edges of type %s", subject, type->name);
    }
    wk_hint(fault, "--detach deletes them with it");
    return SLUICE_OK;
}

/* The word before the values of the probed columns. */
static const char *noun_of(const wk_probe *probe)
{
    if (probe->rule == WK_RULE_UNIQUE)
        return "the unique value";
    if (probe->rule == WK_RULE_COUNTS || probe->rule == WK_RULE_DELETE)
        return (probe->rule == WK_RULE_COUNTS ? probe->node : probe->type)->name;
    return probe->of_names ? "the name" : probe->node ? "the row id" : probe->type->edge ? "the edge" : "the key";
}

static sluice_status say(const load_job *job, const wk_event *event, const key_words *words, const char *other,
                         wk_fault *fault, sluice_error *err)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    const char *values = words->fields ? words->values : "its default";
    char columns[sizeof words->names + sizeof "columns "], caption[LOAD_CAPTION_ROOM], subject[2 * WK_FAULT_TEXT];

    PF_TRY(load_caption_refused(job, event, caption, err));
    (void)snprintf(columns, sizeof columns, "column%s %s", words->fields > 1 ? "s" : "", words->names);
    if (!caption[0])
        (void)snprintf(subject, sizeof subject, "%s: %s %s", columns, noun_of(probe), values);
    else if (probe->rule == WK_RULE_COUNTS)
        (void)snprintf(subject, sizeof subject, "%s: %s", columns, caption);
    else
        (void)snprintf(subject, sizeof subject, "%s", caption);
    switch (probe->rule) {
    case WK_RULE_KEY:
    case WK_RULE_IDENTITY:
        say_of_key(job, event, subject, other, fault);
        break;
    case WK_RULE_UNIQUE:
        say_of_unique(job, event, subject, other, fault);
        break;
    case WK_RULE_ENDS:
        say_of_endpoint(probe, columns, values, caption, fault);
        break;
    case WK_RULE_COUNTS:
        wk_fault_set(fault, SLUICE_CONSTRAINT_CARDINALITY, "%s may have at most %" PRIu64 " edges of type %s %s",
                     subject, probe->limit, probe->type->name,
                     probe->plan.use == ST_RUN_FROM ? "going out" : "coming in");
        break;
    case WK_RULE_DELETE:
        return say_of_edges(job, event, subject, fault, err);
    case WK_RULE_ROW:
    case WK_RULE_STRANDED:
    case WK_RULE_END:
        break;
    }
    return SLUICE_OK;
}

sluice_status load_fault_of_record(load_job *job, const wk_event *event, uint32_t input, wk_record *record,
                                   wk_fault *ret_fault, sluice_error *err)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    key_words words = {.job = job, .input = input, .plan = &probe->plan, .of_names = probe->of_names};
    char other[WK_FAULT_TEXT] = "";
    const char *other_path = NULL;

    *ret_fault = (wk_fault){0};
    take_words(&words, record);
    if (event->has_other && !event->other_in_base)
        PF_TRY(other_place(job, event, input, other, sizeof other, &other_path, err));
    ret_fault->argument = words.input;
    ret_fault->record = record->number;
    ret_fault->column = words.column;
    ret_fault->rule = probe->rule;
    ret_fault->line = record->line;
    PF_TRY(say(job, event, &words, other, ret_fault, err));
    if (other_path && !ret_fault->hint[0])
        wk_hint_namesakes(job->spec->inputs[input].path, other_path, ret_fault);
    return SLUICE_OK;
}

typedef struct event_visit {
    load_job *job;
    const wk_event *event;
    uint32_t input;
    wk_fault *fault;
} event_visit;

static sluice_status take_fault(void *context, wk_record *record, sluice_error *err)
{
    const event_visit *at = context;
    return load_fault_of_record(at->job, at->event, at->input, record, at->fault, err);
}

/* ---- rows of parts, whose inputs are on other machines: the key is read from the fragment ---- */

static sluice_status take_stored_words(key_words *words, const wk_probe *probe, const wk_event *event, wk_side **side,
                                       sluice_error *err)
{
    const load_job *job = words->job;
    st_column_spec *specs = NULL;
    uint32_t spec_count = 0, fragment = 0;
    pf_buffer text = {0};
    wk_key key;
    sluice_status status;

    PF_GOTO(status, done, st_type_columns(job->payload.schema, probe->type, &specs, &spec_count, err));
    for (uint32_t i = 0; i < probe->plan.count; i++)
        add_word(words->names, sizeof words->names, specs[probe->plan.columns[i]].name);
    words->fields = probe->plan.count;
    if (!*side)
        PF_GOTO(status, done, wk_side_of_load(job->runner.spool.volume, probe->type, job->plan.checked, side, err));
    while (wk_side_item(*side, fragment) != event->item)
        fragment++;
    PF_GOTO(status, done, wk_side_key(*side, &probe->plan, fragment, event->position, &key, err));
    for (uint32_t i = 0; i < key.count; i++) {
        char shown[WK_SHOWN_ROOM];
        text.length = 0;
        PF_GOTO(status, done, st_value_text(key.columns[i], key.row, &text, err));
        add_word(words->values, sizeof words->values, wk_shown(text.data, text.length, shown));
    }
done:
    pf_buffer_free(&text);
    st_type_columns_free(specs, spec_count);
    return status;
}

sluice_status load_fault_of_part(const load_job *job, const wk_event *event, wk_side **side, wk_fault *ret_fault,
                                 sluice_error *err)
{
    const wk_probe *probe = &job->plan.probes[event->probe];
    const wk_catalogue *rows = job->plan.checked;
    wk_origin staged;
    key_words words = {.job = job};
    wk_fault said = {0};
    char other[WK_FAULT_TEXT] = "";
    load_origin origin;

    PF_TRY(take_stored_words(&words, probe, event, side, err));
    if (event->has_other && !event->other_in_base) {
        PF_TRY(wk_catalogue_origin(rows, event->other_item, event->other_position, &staged, err));
        origin = load_origin_of(job, staged.chunk, staged.record);
        (void)snprintf(other, sizeof other, "row %" PRIu64 " of %s", row_number(job, staged.chunk, origin),
                       job->spec->inputs[origin.input].path);
    }
    PF_TRY(say(job, event, &words, other, &said, err));
    PF_TRY(wk_catalogue_origin(rows, event->item, event->position, &staged, err));
    origin = load_origin_of(job, staged.chunk, staged.record);
    *ret_fault = (wk_fault){.argument = origin.input, .record = origin.record, .rule = probe->rule};
    wk_fault_set(ret_fault, said.code, "row %" PRIu64 ": %s", row_number(job, staged.chunk, origin), said.text);
    ret_fault->reason = said.reason;
    wk_hint(ret_fault, "%s",
            probe->rule == WK_RULE_DELETE ? said.hint : "correct the input, then stage that part or repeat the load");
    return SLUICE_OK;
}

static sluice_status fault_of_part(const load_job *job, const wk_event *event, wk_fault *ret_fault, sluice_error *err)
{
    wk_side *side = NULL;
    sluice_status status = load_fault_of_part(job, event, &side, ret_fault, err);
    wk_side_close(side);
    return status;
}

sluice_status load_fault_of_carried(const cJSON *bad, wk_fault *ret_fault, sluice_error *err)
{
    const char *text = NULL;
    uint64_t code = 0;

    PF_TRY(st_json_get_u64(bad, "code", &code, err));
    PF_TRY(st_json_get_text(bad, "text", &text, err));
    if (code == SLUICE_OK || code > UINT8_MAX)
        return pf_fail(err, SLUICE_CORRUPT, "a skipped row has no error code");
    wk_fault_set(ret_fault, (sluice_status)code, "%s", text);
    return st_json_get_u64(bad, "line", &ret_fault->line, err);
}

/* ---- an edge that would be stranded ---- */

static sluice_status show_key(wk_side *side, st_run_use use, const wk_event *event, char *text, size_t room,
                              sluice_error *err)
{
    wk_run_plan plan = {.use = use, .columns = {use == ST_RUN_TO}, .count = 1};
    pf_buffer buffer = {0};
    wk_key key;
    sluice_status status;

    text[0] = '\0';
    PF_GOTO(status, done, wk_side_key(side, &plan, event->other_item, event->other_position, &key, err));
    for (uint32_t i = 0; i < key.count; i++) {
        char shown[WK_SHOWN_ROOM];
        size_t used = strlen(text);
        buffer.length = 0;
        PF_GOTO(status, done, st_value_text(key.columns[i], key.row, &buffer, err));
        (void)snprintf(text + used, room - used, "%s%s", i ? ", " : "", wk_shown(buffer.data, buffer.length, shown));
    }
done:
    pf_buffer_free(&buffer);
    return status;
}

static sluice_status say_stranded_by_keys(const load_job *job, const wk_probe *probe, const wk_event *event,
                                          wk_fault *fault, sluice_error *err)
{
    char from[160], to[160];
    wk_side *side = NULL;
    sluice_status status;

    PF_GOTO(status, done, wk_side_of_base(job->plan.base, probe->type, &side, err));
    PF_GOTO(status, done, show_key(side, ST_RUN_FROM, event, from, sizeof from, err));
    PF_GOTO(status, done, show_key(side, ST_RUN_TO, event, to, sizeof to, err));
    wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT,
                 "edge %s from %s to %s would lose an endpoint: %s %s is not in the input", probe->type->name, from, to,
                 probe->node->name, probe->plan.use == ST_RUN_FROM ? from : to);
    wk_hint(fault, "overwrite %.200s in the same load, too", probe->type->name);
done:
    wk_side_close(side);
    return status;
}

static sluice_status say_stranded_by_captions(const load_job *job, const wk_probe *probe, const wk_event *event,
                                              wk_fault *fault, sluice_error *err)
{
    const uint32_t end = probe->plan.use == ST_RUN_TO;
    st_element edge = {.place = ST_PLACE(event->other_item, event->other_position)}, node;
    char of_edge[LOAD_CAPTION_ROOM], of_node[LOAD_CAPTION_ROOM];
    st_column keys;
    pf_buffer label = {0};
    uint64_t row = 0;

    PF_TRY(st_table_reader_get(job->plan.base, probe->type->table, &edge.reader, err));
    PF_TRY(load_caption_stored(job, edge, of_edge, err));
    PF_TRY(st_element_column(edge, end, &keys, &row, err));
    PF_TRY(st_edge_node(job->plan.base, edge.reader->type, end, &keys, row, &node, err));
    PF_TRY(load_caption_stored(job, node, of_node, err));
    const sluice_status status = st_element_labels(edge, &label, err);
    wk_fault_set(fault, SLUICE_CONSTRAINT_ENDPOINT, "%s would lose an endpoint: %s is not in the input", of_edge,
                 of_node);
    if (status == SLUICE_OK && probe->type->shared && label.length > 0)
        wk_hint(fault, "overwrite :%.200s in the same load, too", (const char *)label.data);
    else
        wk_hint(fault, "overwrite %.200s in the same load, too", probe->type->name);
    pf_buffer_free(&label);
    return status;
}

/* As a fault of the first input of its node's type. */
sluice_status load_fault_of_stranded(load_job *job, const wk_probe *probe, const wk_event *event, wk_fault *ret_fault,
                                     sluice_error *err)
{
    PF_TRY(load_edges_have_captions(job->payload.schema, probe->type)
               ? say_stranded_by_captions(job, probe, event, ret_fault, err)
               : say_stranded_by_keys(job, probe, event, ret_fault, err));
    ret_fault->rule = probe->rule;
    ret_fault->record = UINT64_MAX; /* behind all rows of its input */
    for (uint32_t i = job->spec->input_count; i-- > 0;)
        if (job->files[i].columns.type == probe->node)
            ret_fault->argument = i;
    return SLUICE_OK;
}

sluice_status load_fault_of_event(load_job *job, const wk_event *event, wk_fault *ret_fault, sluice_error *err)
{
    load_origin origin;

    *ret_fault = (wk_fault){0};
    if (job->plan.probes[event->probe].rule == WK_RULE_STRANDED)
        return load_fault_of_stranded(job, &job->plan.probes[event->probe], event, ret_fault, err);
    if (job->spec->parts)
        return fault_of_part(job, event, ret_fault, err);
    PF_TRY(find_origin(job, load_probe_rows(job, &job->plan.probes[event->probe]), event->item, event->position,
                       &origin, err));
    return visit(job, origin, take_fault, &(event_visit){job, event, origin.input, ret_fault}, err);
}

/* For what has no hint of its own: flags that let the load go on. */
static const char *hint_of_rule(const load_job *job, const wk_fault *fault)
{
    static const char *const hints[WK_RULE_END] = {
        [WK_RULE_ROW] = "--on-error skip skips bad rows and reports them",
        [WK_RULE_KEY] = "--on-error skip keeps the first row of each key and skips the others",
        [WK_RULE_UNIQUE] = "--on-error skip keeps the first row with each value and skips the others",
        [WK_RULE_ENDS] = "load its nodes first or in the same load; --on-error skip skips such edges",
        [WK_RULE_IDENTITY] = "--on-error skip keeps the first of duplicate edges and skips the others",
        [WK_RULE_COUNTS] = "--on-error skip skips the excess edges",
    };

    if (job->spec->options->skip_bad_rows || job->spec->parts || fault->rule >= WK_RULE_END)
        return NULL;
    return hints[fault->rule];
}

/* Nothing is detected in a pipe, so another format or compression shows as a fault of its first line. */
static bool may_be_other_format(const load_job *job, const wk_fault *fault)
{
    const load_input *input = &job->spec->inputs[fault->argument];

    return fault->line == 1 && input->dialect.format_assumed && input->file && !pf_input_is_regular(input->file);
}

sluice_status load_fail(const load_job *job, const wk_fault *fault, sluice_error *err)
{
    wk_fault hinted = *fault;
    const char *hint = hinted.hint[0] ? NULL : hint_of_rule(job, fault);
    const bool offers_skip = hint || fault->reason == PF_REASON_BAD_ROW || fault->reason == PF_REASON_KEY_EXISTS;

    if (job->spec->mode->strict && offers_skip)
        hint = LOAD_STRICT_HINT;
    if (may_be_other_format(job, fault))
        (void)snprintf(hinted.hint, sizeof hinted.hint,
                       "a pipe is read as uncompressed CSV: name its format with --format, such as jsonl, arrows, "
                       "csv.gz or csv.zst%s%.350s",
                       fault->hint[0] ? "; if it is CSV: " : "", fault->hint);
    else if (hint)
        (void)snprintf(hinted.hint, sizeof hinted.hint, "%s", hint);
    const char *path = load_locate(job->spec, fault->argument, &hinted.line);
    if (path && job->spec->input_count > 1)
        wk_hint_name_input(&hinted, path);
    return wk_fault_fail(&hinted, path, err);
}
