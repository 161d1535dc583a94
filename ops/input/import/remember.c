/*
 * The notes that an import changes in its commit (record.h). They are computed under each plan, from the notes of its base.
 *
 * An import adds to the record and corrects it, but a flag that it omits stays: otherwise one run with --no-as-before would
 * undo the first night's flags. A guess never replaces a stated choice, and another spelling of a name replaces nothing. Only `imports forget` removes a link or a flag.
 *
 * Invariants:
 *   1. An import that repeats the recorded decisions for files of recorded names changes no note.
 *   2. An import that changes no row and no type commits its notes only for a new decision, not merely for a new file name.
 *   3. A type has at most READINGS_MAX readings, and the branch at most UNTYPED_READINGS_MAX others. Parallel imports can exceed
 *      that until the next one adds a reading.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/repeated.h"
#include "ops/input/import/signs.h"
#include "ops/input/import/supplied.h"
#include "ops/input/import/value_formats.h"
#include "ops/input/rdf/triples.h"
#include "platform/files/path.h"

#define READINGS_MAX         8u
#define UNTYPED_READINGS_MAX 256u
#define FILLED_MAX           1024u

/* ---- the names of files ---- */

static size_t count_digits(const char *text)
{
    return strspn(text, "0123456789");
}

/* The length of 2026-03-01, 2026_03_01 or 20260301 at the start of the text, with the time that follows it; else 0. */
static size_t measure_date(const char *text)
{
    const size_t digits = count_digits(text);
    const bool is_separated = digits == 4 && text[4] && strchr("-_.", text[4]) && count_digits(text + 5) == 2 &&
                              text[7] == text[4] && count_digits(text + 8) == 2;
    const char *month = text + 4 + is_separated, *day = month + 2 + is_separated;
    size_t length = is_separated ? 10 : digits;

    if ((!is_separated && digits != 8 && digits != 12 && digits != 14) || strncmp(text, "19", 2) < 0 ||
        strncmp(text, "22", 2) >= 0 || strncmp(month, "01", 2) < 0 || strncmp(month, "12", 2) > 0 ||
        strncmp(day, "01", 2) < 0 || strncmp(day, "31", 2) > 0)
        return 0;
    while (text[length] && strchr("T-_.:+ ", text[length]) && count_digits(text + length + 1) >= 2)
        length += 1 + count_digits(text + length + 1);
    return length + (text[length] == 'Z');
}

const char *imp_undated_stem(imp_job *job, const char *path)
{
    const char *name = pf_path_name(path);

    for (const char *at = name; *at; at += count_digits(at) ? count_digits(at) : 1) {
        const char *rest = at + measure_date(at);
        if (rest == at)
            continue;
        if (at > name && strchr("-_. ", at[-1]))
            at--;
        else if (at == name && *rest && strchr("-_ ", *rest))
            rest++;
        if (at > name || (*rest && *rest != '.')) /* else the date is the entire name */
            path = imp_format(job, "%.*s%s", (int)(at - path), path, rest);
        break;
    }
    return imp_file_stem(job, path);
}

/* The length of 2026-03 or 01.03.2026 at the start of the text; else 0. */
static size_t measure_other_date(const char *text)
{
    size_t length = count_digits(text);
    bool has_year = length == 4 && (strncmp(text, "19", 2) == 0 || strncmp(text, "20", 2) == 0), has_month = false;

    while (length > 0 && text[length] && strchr("-_.", text[length]) && count_digits(text + length + 1) > 0) {
        const char *number = text + length + 1;
        has_year |= count_digits(number) == 4 && (strncmp(number, "19", 2) == 0 || strncmp(number, "20", 2) == 0);
        has_month |= count_digits(number) == 2;
        length += 1 + count_digits(number);
    }
    return has_year && has_month ? length : 0;
}

/* The digits of the date, from its year on, and then its text: two spellings of one date are no parts of one dump. */
static const char *make_sortable(imp_job *job, wk_name date)
{
    bool is_past_year = false;
    const char *digits = "";

    for (const char *at = date.text; at < date.text + date.length; at += count_digits(at) + 1) {
        const char *number = imp_format(job, "%s%.*s", count_digits(at) == 1 ? "0" : "", (int)count_digits(at), at);
        digits = is_past_year ? imp_format(job, "%s%s", digits, number) : imp_format(job, "%s%s", number, digits);
        is_past_year |= count_digits(at) >= 4;
    }
    return imp_format(job, "%s %.*s", digits, (int)date.length, date.text);
}

const char *imp_find_date(imp_job *job, const char *path)
{
    wk_name last = {0};

    for (const char *at = path; *at;) {
        const size_t length = measure_date(at) ? measure_date(at) : measure_other_date(at), digits = count_digits(at);
        if (length > 0)
            last = (wk_name){at, length};
        at += length > 0 ? length : digits + (digits == 0);
    }
    return last.text ? make_sortable(job, last) : NULL;
}

uint64_t imp_file_hash(imp_job *job, const char *path)
{
    const char *stem = imp_undated_stem(job, path);
    return pf_xxh64_of(stem, strlen(stem));
}

const char *imp_implied_format(const co_load_input *input)
{
    wk_dialect resolved;
    wk_format format;
    wk_packing packing;

    if (input->scratch && input->format && !input->source) /* a program's Arrow stream */
        return "arrow";
    return wk_dialect_resolve(&(wk_dialect){0}, input->path, &resolved, &format, &packing, NULL) == SLUICE_OK
               ? resolved.format
               : "";
}

/* ---- the decisions about some files ---- */

typedef struct recording {
    imp_job *job;
    imp_record record; /* of the base, under the plan's schema */
    st_delta *delta;
    bool is_mapped;
    bool changes_graph; /* the plan changes rows or types */
    uint64_t order;     /* of the readings that it writes */
    imp_reading *named; /* per table: only what identifies its reading */
} recording;

/* The plan's own schema has no ids. */
static const st_type_def *stored_type(const recording *r, const char *name)
{
    return st_schema_find(r->record.schema, name);
}

static const imp_source *source_of(const recording *r, const imp_table *table)
{
    return r->is_mapped && r->job->inference && !r->job->entries ? &r->job->inference->sources[table->number] : NULL;
}

/* The only group of a file whose rows have no labels; NULL. */
static const imp_group *find_plain_group(const imp_source *source)
{
    const imp_group *group = source && source->group_count == 1 ? source->groups[0] : NULL;
    return group && (source->type || (!source->layout.mixed && source->layout.labels[group->edge] == IMP_NONE)) ? group
                                                                                                                : NULL;
}

static imp_reading identify(const recording *r, const imp_table *table)
{
    const imp_group *group = find_plain_group(source_of(r, table));
    imp_reading reading = {.file = imp_file_hash(r->job, table->given.path), .name_was_given = table->given.type[0]};

    if (group) {
        reading.name = group->type->name;
        reading.type = stored_type(r, group->pairs ? group->pairs->name : reading.name);
        reading.name_is_label = reading.type && strcmp(reading.type->name, reading.name) != 0;
    } else if (r->job->entries && table->mapping_count > 0) {
        reading.name = table->mappings[0].type->name;
        reading.type = stored_type(r, reading.name);
    } else if (table->given.type[0] || !r->is_mapped) {
        reading.name = table->given.type[0] ? table->given.type : table->stem;
        reading.type = stored_type(r, reading.name);
    }
    return reading;
}

static bool is_same_reading(const imp_reading *a, const imp_reading *b)
{
    return a->file == b->file && imp_have_same_target(a, b);
}

static const imp_table *end_of_tables(const recording *r)
{
    return r->job->tables + r->job->table_count;
}

/* The next table that belongs to the same reading, or their end. */
static const imp_table *next_part(const recording *r, const imp_table *table)
{
    const imp_table *next = table + 1;

    while (next < end_of_tables(r) && !is_same_reading(&r->named[next->number], &r->named[table->number]))
        next++;
    return next;
}

/* What detection has found in all parts alike becomes a default. Not so where the delimiter depends on runs of spaces or on
 * skipped titles, since a stated delimiter would turn off their detection. */
static void observe_syntax(const recording *r, const imp_table *first, const wk_dialect *stated, imp_reading *reading)
{
    const wk_dialect *found = &first->dialect;
    wk_dialect *kept = &reading->dialect;
    bool is_uniform = true, lacks_header = true, has_header_file = false;

    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part)) {
        const wk_dialect *own = &part->dialect;
        is_uniform &= own->delimiter == found->delimiter && own->quote == found->quote && !own->whitespace &&
                      own->skip_lines == stated->skip_lines && own->skip_initial_space == found->skip_initial_space;
        lacks_header &= own->no_header;
        has_header_file |= strcasestr(pf_path_name(part->given.path), "header.") != NULL;
    }
    is_uniform &= !has_header_file;
    if (!reading->has_stated_delimiter) {
        kept->delimiter = is_uniform ? found->delimiter : stated->delimiter;
        kept->skip_initial_space = is_uniform && found->skip_initial_space;
    }
    if (!reading->has_stated_quote)
        kept->quote = is_uniform && found->quote != '"' ? found->quote : stated->quote;
    reading->has_one_column = first->count == 1;
    if (lacks_header && reading->header != IMP_HEADER_UNKNOWN &&
        !reading->has_stated_no_header) /* one file has lost its header row */
        return;
    if (!lacks_header && reading->has_stated_no_header && !first->choices.has_header_rows)
        return;
    kept->no_header = lacks_header;
    if (!lacks_header)
        kept->columns = NULL;
    if (lacks_header && is_uniform && found->columns) { /* an edge list with optional weights */
        kept->columns = found->columns;
        kept->short_rows |= found->short_rows;
    }
    if (!first->choices.has_header_rows)
        reading->header = found->no_header || has_header_file ? IMP_HEADER_UNKNOWN : IMP_HEADER_FOUND;
}

static bool has_columns(const imp_table *table, const imp_stored_endpoints *ends)
{
    return ends->columns[0] && imp_has_endpoints(table, ends->columns);
}

/* Does a choice of columns outlast the guess that was made for this file? */
static bool outlasts_guess(const imp_table *table, const imp_stored_endpoints *ends)
{
    return ends->are_stated || has_columns(table, ends);
}

/* The columns that another reading of the same edges remembers, and that this file has too; NULL. */
static const imp_stored_endpoints *find_known_columns(const recording *r, const imp_reading *reading,
                                                      const imp_group *group)
{
    for (size_t i = 0; reading->type && i < r->record.readings.count; i++) {
        const imp_reading *other = &r->record.readings.items[i];
        const imp_stored_endpoints *ends =
            other->type == reading->type ? imp_find_endpoint_columns(other, group->type->name) : NULL;
        if (ends && has_columns(group->source->table, ends))
            return ends;
    }
    return NULL;
}

static sluice_status add_endpoints(const recording *r, const imp_group *group, const char *label, const char *choice,
                                   imp_reading *reading, sluice_error *err)
{
    const imp_table *table = group->source->table;
    const bool has_types = choice ? choice[0] != ':' : group->source->group_count == 1;
    imp_stored_endpoints ends = {.label = label,
                                 .are_stated = imp_states_endpoint_columns(r->job, group->type->name) ||
                                               imp_states_endpoint_columns(r->job, table->stem)};
    size_t at = 0;

    for (int end = 0; end < 2; end++) {
        if (has_types && group->pairs && !group->pairs->next)
            ends.types[end] = stored_type(r, group->pairs->ends[end]->name);
        if (!table->json || !imp_has_named_endpoints(group) ||
            (find_plain_group(group->source) && group->source->layout.pairs.count > 1) ||
            (choice && strchr(choice, ':')))
            ends.columns[end] = imp_column_name(r->job, table, group->ends[end]);
    }
    if (!ends.types[0] || !ends.types[1])
        ends.types[0] = ends.types[1] = NULL;
    if (!ends.types[0] && !ends.columns[0])
        return SLUICE_OK;
    for (const char *own; at < reading->endpoints.count; at++)
        if ((own = reading->endpoints.items[at].label) == label || (own && label && strcmp(own, label) == 0))
            break;
    const imp_stored_endpoints *earlier =
        at < reading->endpoints.count ? &reading->endpoints.items[at] : find_known_columns(r, reading, group);
    if (!ends.are_stated && earlier && outlasts_guess(table, earlier)) {
        memcpy(ends.columns, earlier->columns, sizeof ends.columns);
        ends.are_stated = earlier->are_stated;
    }
    PF_TRY(PF_ARENA_RESERVE(r->record.arena, &reading->endpoints, 1, err));
    reading->endpoints.count += at == reading->endpoints.count;
    reading->endpoints.items[at] = ends;
    return SLUICE_OK;
}

/* Records what was chosen, and the columns that no usual pair of names would find again. */
static sluice_status observe_endpoints(const recording *r, const imp_source *source, imp_reading *reading,
                                       sluice_error *err)
{
    const char *of_file = imp_choice(r->job, "endpoints", source->table->stem);
    const imp_group *first = NULL;
    const bool is_labelled_json =
        source->table->json && !find_plain_group(source); /* its labels may have different members */
    bool were_inferred = source->layout.pairs.count != 1 && !is_labelled_json;

    if (source->table->dialect.no_header && reading->header != IMP_HEADER_UNKNOWN && !source->table->dialect.columns)
        return SLUICE_OK; /* the file has lost its header row, and the next will have it again */
    for (uint32_t i = 0; i < source->group_count; i++) {
        const imp_group *group = source->groups[i];
        const char *own = group->edge ? imp_choice(r->job, "endpoints", group->type->name) : NULL;
        if (own || (group->edge && is_labelled_json && !imp_has_named_endpoints(group)))
            PF_TRY(add_endpoints(r, group, find_plain_group(source) ? NULL : group->type->name, own ? own : of_file,
                                 reading, err));
        else if (group->edge && !first)
            first = group;
        were_inferred =
            were_inferred && group->edge && !own && memcmp(group->ends, first->ends, sizeof group->ends) == 0;
    }
    return first && (of_file || were_inferred) ? add_endpoints(r, first, NULL, of_file, reading, err) : SLUICE_OK;
}

static void observe_label(const recording *r, const imp_source *source, imp_reading *reading)
{
    const imp_table *table = source->table;
    const char *stated = imp_label_column(r->job, table);
    const uint32_t found = source->group_count > 0 ? source->layout.labels[source->groups[0]->edge] : IMP_NONE;

    if (reading->label && !imp_option(r->job, "label")->given && imp_match_column(table, reading->label) != IMP_NONE)
        return;
    if (stated && imp_column_find(table, stated, 0) != IMP_NONE)
        reading->label = stated;
    else if (found != IMP_NONE && !source->type && !source->layout.mixed && !table->json)
        reading->label = table->columns[found].name;
}

static sluice_status observe_mappings(const recording *r, const imp_table *table, imp_reading *reading,
                                      sluice_error *err)
{
    pf_arena *arena = r->record.arena;

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        const st_type_def *type = stored_type(r, m->type->name);
        if (!m->type->edge && imp_is_stated(r->job, "key", m->type->name))
            PF_TRY(imp_stored_types_add(arena, &reading->keyed, (imp_stored_type){type, 0}, err));
        reading->omits_dangling |= m->omits_dangling && !r->job->entries;
        if (m->if_missing)
            PF_TRY(imp_stored_types_add(arena, &reading->implied, (imp_stored_type){type, 0}, err));
        else if (!reading->type && reading->filled.count < FILLED_MAX)
            PF_TRY(imp_stored_types_add(arena, &reading->filled, (imp_stored_type){type, 0}, err));
        for (int end = 0; type && end < 2; end++) {
            const imp_stored_type nodes = {&r->record.schema->types[end ? type->to : type->from],
                                           m->first_position[end]};
            if (m->by_position[end])
                PF_TRY(imp_stored_types_add(arena, &reading->numbered, nodes, err));
        }
    }
    return SLUICE_OK;
}

static bool is_csv(const char *format)
{
    return wk_is_one_of(format, strlen(format), "csv tsv");
}

/* Starts from the decisions of an earlier reading, with lists of its own. */
static sluice_status inherit(const recording *r, const imp_reading *earlier, imp_reading *reading, sluice_error *err)
{
    if (strcmp(earlier->format, reading->format) == 0) {
        reading->dialect = earlier->dialect;
        reading->header = earlier->header;
        reading->as_text = earlier->as_text;
        reading->has_one_column = earlier->has_one_column;
        reading->has_stated_delimiter = earlier->has_stated_delimiter;
        reading->has_stated_quote = earlier->has_stated_quote;
        reading->has_stated_no_header = earlier->has_stated_no_header;
        reading->signs = earlier->signs;
        reading->padding = earlier->padding;
        reading->padded_columns = earlier->padded_columns; /* observe_padding starts another list */
    } else if (is_csv(reading->format) && !earlier->dialect.no_header) {
        reading->header = IMP_HEADER_FOUND; /* its columns had names */
    }
    reading->label = earlier->label;
    reading->repeated = earlier->repeated; /* imp_observe_repeats starts another list */
    reading->identifying = earlier->identifying;
    reading->creates_nodes = earlier->creates_nodes;
    reading->omits_dangling = earlier->omits_dangling;
    reading->drops_duplicates = earlier->drops_duplicates;
    for (size_t i = 0; i < earlier->keyed.count; i++)
        PF_TRY(imp_stored_types_add(r->record.arena, &reading->keyed, earlier->keyed.items[i], err));
    for (size_t i = 0; i < earlier->implied.count; i++)
        PF_TRY(imp_stored_types_add(r->record.arena, &reading->implied, earlier->implied.items[i], err));
    PF_TRY(PF_ARENA_RESERVE(r->record.arena, &reading->endpoints, earlier->endpoints.count, err));
    for (size_t i = 0; i < earlier->endpoints.count; i++)
        reading->endpoints.items[reading->endpoints.count++] = earlier->endpoints.items[i];
    return SLUICE_OK;
}

static bool has_part_detected_again(const recording *r, const imp_table *first)
{
    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part))
        if (imp_is_detected_again(r->job, part))
            return true;
    return false;
}

static sluice_status observe_padding(const recording *r, const imp_table *first, imp_reading *reading,
                                     sluice_error *err)
{
    reading->padding = IMP_UNPADDED;
    memset(&reading->padded_columns, 0, sizeof reading->padded_columns);
    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part)) {
        if (part->format != WK_FORMAT_CSV)
            continue;
        if (imp_has_padded_heading(part) || imp_find_padded_column(part) != IMP_NONE)
            reading->padding = IMP_PADDED;
        for (uint32_t i = 0; i < part->count; i++) {
            if (!part->columns[i].padded || imp_was_padded(reading, part, i))
                continue;
            PF_TRY(PF_ARENA_RESERVE(r->record.arena, &reading->padded_columns, 1, err));
            reading->padded_columns.items[reading->padded_columns.count++] = part->columns[i].name;
        }
    }
    return SLUICE_OK;
}

/* Only a first file, or one for which the flag is stated, sets a sign. Otherwise a night that gets a warning and commits would
 * end that warning. It precedes observe_padding, which makes the reading look recorded. */
static void observe_signs(const recording *r, const imp_table *first, imp_reading *reading)
{
    const wk_dialect *stated = &r->job->options.dialect;
    imp_signs found = {.is_quoted = true}, *kept = &reading->signs;

    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part))
        imp_add_signs(r->job, part, &found);
    if (imp_option(r->job, "skip-lines")->given) {
        kept->skipped_word = found.skipped_word;
        kept->is_row_skipped = found.is_row_skipped;
    }
    if (stated->no_header)
        kept->odd_word = found.odd_word;
    if (found.names && (found.names != kept->names || imp_states_order(r->job, first, reading->name))) {
        kept->names = found.names;
        kept->name_order = found.name_order;
    }
    if (stated->quote || kept->is_quoted || reading->padding == IMP_PADDING_UNKNOWN)
        kept->is_quoted = found.is_quoted;
}

/* The flags that apply to this format. */
static wk_dialect limit_to_format(imp_job *job, const imp_table *table, wk_dialect stated)
{
    if (stated.format) /* compression is detected */
        stated.format = imp_format(job, "%.*s", (int)strcspn(stated.format, "."), stated.format);
    if (table->format == WK_FORMAT_CSV)
        return stated;
    return (wk_dialect){.format = stated.format,
                        .encoding = table->json ? stated.encoding : NULL,
                        .spelling.date_format = table->json ? stated.spelling.date_format : NULL};
}

/* What inference has settled about the columns of all parts, and then what --type states. */
static void observe_columns(const recording *r, const imp_table *first, imp_reading *reading)
{
    const op_value *stated = imp_option(r->job, "type");
    wk_dialect *kept = &reading->dialect;

    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part)) {
        kept->null_words |= part->dialect.null_words;
        kept->quoted_nulls |= part->dialect.quoted_nulls;
        for (const char *at = part->dialect.column_types; at; at = at[0] ? at + 1 : NULL) {
            const int length = (int)strcspn(at, "\n");
            kept->column_types = imp_put_type_item(r->job, kept->column_types, imp_format(r->job, "%.*s", length, at));
            at += length;
        }
    }
    for (uint64_t i = 0; i < stated->number; i++) {
        const char *item = reading->name ? wk_drop_item_type(stated->items[i], reading->name) : stated->items[i];
        if (item)
            kept->column_types = imp_put_type_item(r->job, kept->column_types, item);
    }
}

/* Does the reading fill a type that the graph had, and that no import has made? */
static bool fills_declared_type(const recording *r, const imp_reading *reading)
{
    const st_type_def *filled = reading->filled.count > 0 ? reading->filled.items[0].type : reading->type;
    const st_type_def *stored = filled && r->job->base ? st_schema_find(r->job->base, filled->name) : NULL;

    return r->job->exported || (stored && !imp_was_inferred(r->job, stored));
}

/* A syntax that had to be detected again is an exception, and is not recorded. */
static sluice_status observe_dialect(const recording *r, const imp_table *table, imp_reading *reading,
                                     sluice_error *err)
{
    imp_job *job = r->job;
    const wk_dialect used = limit_to_format(job, table, co_load_dialect(&job->options, &table->given));
    const wk_dialect stated = table->given.defaults && !job->entries
                                  ? limit_to_format(job, table, imp_stated_dialect(job, &table->given))
                                  : used;
    const bool is_delimited = table->format == WK_FORMAT_CSV, is_exception = has_part_detected_again(r, table);

    if (!is_exception)
        imp_dialect_overlay(&reading->dialect, &used);
    imp_reading_override(reading, job, &stated, is_delimited);
    observe_columns(r, table, reading);
    if (is_delimited)
        observe_signs(r, table, reading);
    if (is_delimited && !job->entries && !is_exception)
        observe_syntax(r, table, &used, reading);
    if (reading->padding == IMP_PADDING_UNKNOWN && table->given.defaults && is_delimited &&
        imp_has_padded_heading(table))
        reading->has_stated_delimiter = true; /* only that explains such names under a record of 0.5.0 */
    if (is_delimited || reading->padding == IMP_PADDING_UNKNOWN)
        PF_TRY(observe_padding(r, table, reading, err));
    return SLUICE_OK;
}

static sluice_status observe_bound_endpoints(const recording *r, const imp_table *table, imp_reading *reading,
                                             sluice_error *err)
{
    if (!table->bound_ends)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(r->record.arena, &reading->endpoints, 1, err));
    reading->endpoints.items[0] = *table->bound_ends;
    reading->endpoints.count = 1;
    return SLUICE_OK;
}

static sluice_status observe_repeats(const recording *r, const imp_table *first, imp_reading *reading,
                                     sluice_error *err)
{
    PF_ARRAY(const imp_table *) parts = {0};

    for (const imp_table *part = first; part < end_of_tables(r); part = next_part(r, part)) {
        PF_TRY(PF_ARENA_RESERVE(r->record.arena, &parts, 1, err));
        parts.items[parts.count++] = part;
    }
    return imp_observe_repeats(r->job, parts.items, parts.count, reading, err);
}

/* `earlier` may be NULL. */
static sluice_status observe(const recording *r, const imp_table *table, const imp_reading *earlier,
                             imp_reading *reading, sluice_error *err)
{
    imp_job *job = r->job;
    const co_load_input *given = &table->given;
    const imp_source *source = source_of(r, table);

    *reading = r->named[table->number];
    reading->order = r->order;
    reading->format = imp_implied_format(given);
    if (earlier && is_csv(earlier->format) && !earlier->dialect.format && !is_csv(reading->format) &&
        !job->options.dialect.format &&
        !imp_stated_dialect(job, given).encoding) /* one dump in another format must not erase the flags */
        reading->format = earlier->format;
    if (earlier)
        PF_TRY(inherit(r, earlier, reading, err));
    PF_TRY(observe_dialect(r, table, reading, err));
    reading->was_planned = job->entries;
    const op_value *identifying = imp_option(job, "identify-by");
    if (identifying->given)
        reading->identifying = (imp_names){.items = identifying->items, .count = identifying->number};
    if (job->has_triples) /* the name under which it is shown and forgotten */
        return imp_stored_types_add(r->record.arena, &reading->filled,
                                    (imp_stored_type){stored_type(r, RDF_NODE_TYPE), 0}, err);
    PF_TRY(observe_repeats(r, table, reading, err));
    PF_TRY(imp_inherit_supplied(job, table, earlier, reading, err));
    for (const imp_table *part = table; part < end_of_tables(r); part = next_part(r, part))
        PF_TRY(imp_observe_supplied(job, part, r->is_mapped, reading, err));
    if (!r->is_mapped)
        return observe_bound_endpoints(r, table, reading, err);
    for (const imp_table *part = table; part < end_of_tables(r); part = next_part(r, part)) {
        reading->as_text |= part->as_text && part->format != WK_FORMAT_CSV;
        PF_TRY(observe_mappings(r, part, reading, err));
        for (uint32_t i = 0; i < part->mapping_count; i++)
            *(part->mappings[i].type->edge ? &reading->creates_nodes : &reading->drops_duplicates) |=
                imp_option(job, part->mappings[i].type->edge ? "create-nodes" : "drop-duplicates")->given;
    }
    if (!source)
        return SLUICE_OK;
    observe_label(r, source, reading);
    return observe_endpoints(r, source, reading, err);
}

/* ---- the patch ---- */

/* Makes room for one more reading of this type. The oldest one stays, since it is probably that of the nightly job. */
static sluice_status evict(recording *r, const st_type_def *type, sluice_error *err)
{
    for (;;) {
        imp_reading *oldest = NULL, *second = NULL;
        size_t count = 0;
        for (size_t i = 0; i < r->record.readings.count; i++) {
            imp_reading *reading = &r->record.readings.items[i];
            if (reading->type != type)
                continue;
            count++;
            if (!oldest || reading->order < oldest->order) {
                second = oldest;
                oldest = reading;
            } else if (!second || reading->order < second->order) {
                second = reading;
            }
        }
        if (count < (type ? READINGS_MAX : UNTYPED_READINGS_MAX))
            return SLUICE_OK;
        PF_TRY(imp_remove_reading(&r->record, second, r->delta, err));
        *second = r->record.readings.items[--r->record.readings.count];
    }
}

static const imp_reading *find_same(const recording *r, const imp_reading *like)
{
    for (size_t i = 0; like && i < r->record.readings.count; i++)
        if (is_same_reading(&r->record.readings.items[i], like))
            return &r->record.readings.items[i];
    return NULL;
}

static bool states_a_choice(const imp_job *job, const imp_table *table)
{
    const wk_dialect stated = imp_stated_dialect(job, &table->given);

    return imp_has_inference_flag(job) || imp_option(job, "identify-by")->given ||
           !imp_dialects_are_equal(&stated, &(wk_dialect){0});
}

static sluice_status record_reading(recording *r, const imp_table *table, sluice_error *err)
{
    const imp_reading *same = find_same(r, &r->named[table->number]), *earlier = same;
    imp_reading reading;
    bool agrees = false;

    for (size_t i = 0; !earlier && i < r->record.readings.count; i++)
        earlier = imp_was_recalled(r->job, table, &r->record.readings.items[i]) ? &r->record.readings.items[i] : NULL;
    if (!earlier && !r->changes_graph && !states_a_choice(r->job, table))
        return SLUICE_OK;
    PF_TRY(observe(r, table, earlier, &reading, err));
    reading.knows_supplied = (same && same->knows_supplied) || r->delta->edit_count > 0;
    reading.has_declared_types = earlier ? earlier->has_declared_types : fills_declared_type(r, &reading);
    const bool had_stated_quotes = earlier && earlier->dialect.quoted_nulls && !earlier->has_guessed_quotes;
    reading.has_guessed_quotes =
        reading.dialect.quoted_nulls && !r->job->options.dialect.quoted_nulls && !had_stated_quotes;
    if (earlier)
        PF_TRY(imp_readings_agree(&r->record, earlier, &reading, &agrees, err));
    if (earlier && imp_have_names_moved(&earlier->signs, &reading.signs)) /* a flag has settled what that means */
        agrees = false;
    if (agrees && same && r->changes_graph)
        PF_TRY(imp_readings_are_equal(&r->record, same, reading, &agrees, err));
    if (agrees && (same || !r->changes_graph))
        return SLUICE_OK;
    if (!same) {
        PF_TRY(evict(r, reading.type, err));
        PF_TRY(PF_ARENA_RESERVE(r->record.arena, &r->record.readings, 1, err));
        r->record.readings.items[r->record.readings.count++] = reading;
    }
    return imp_put_reading(&r->record, &reading, r->delta, err);
}

/* Has inference taken each cell for one reference, without being told so? */
static bool is_form_guessed(const recording *r, const imp_mapping *mapping, const char *property)
{
    if (mapping->form != IMP_FORM_ONE || !r->job->inference || r->job->entries)
        return false;
    IMP_EACH (const imp_link, link, r->job->inference->links)
        if (strcmp(link->name, mapping->type->name) == 0 && strcmp(link->property->name, property) == 0)
            return !link->names_form;
    return false;
}

/* Records one column of a link, unless the record has it so already. */
static sluice_status record_link_column(recording *r, imp_stored_link link, sluice_error *err)
{
    imp_stored_link *earlier = r->record.links.items, *end = earlier + r->record.links.count;
    st_note note, old = {.text = ""};

    while (earlier < end && (earlier->column != link.column || strcmp(earlier->key, link.key) != 0))
        earlier++;
    if (earlier < end) {
        if (wk_is_loosely(&(wk_name){link.heading, strlen(link.heading)}, earlier->heading))
            link.heading = earlier->heading;
        PF_TRY(imp_link_note(&r->record, earlier, &old, err));
        *earlier = link;
    } else {
        PF_TRY(PF_ARENA_RESERVE(r->record.arena, &r->record.links, 1, err));
        r->record.links.items[r->record.links.count++] = link;
    }
    PF_TRY(imp_link_note(&r->record, &link, &note, err));
    return strcmp(note.text, old.text) != 0 ? st_notes_put(r->delta, &note, err) : SLUICE_OK;
}

/* If another writer has changed the schema, some names may be missing. The plan is then about to fail. */
static sluice_status record_link(recording *r, const imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    const char *names[ST_KEY_MEMBERS_MAX];
    const st_property *columns[ST_KEY_MEMBERS_MAX];
    const uint32_t count = imp_list_linked(r->job, table, mapping, names);
    imp_stored_link link = {.edges = stored_type(r, mapping->type->name), .members = count > 1 ? count : 0};

    if (count == 0 || !link.edges || mapping->is_recorded)
        return SLUICE_OK;
    link.node = &r->record.schema->types[link.edges->from];
    for (uint32_t i = 0; i < count; i++) {
        const int at = st_type_find_property(link.node, names[i]);
        if (at < 0)
            return SLUICE_OK;
        columns[i] = &link.node->properties[at];
    }
    if (mapping->to_column) {
        const st_type_def *other = &r->record.schema->types[link.edges->to];
        const int at = st_type_find_property(other, mapping->to_column);
        if (at < 0)
            return SLUICE_OK;
        link.target = &other->properties[at];
    }
    link.form = mapping->form ? imp_form_text(r->job, mapping->form) : NULL;
    link.is_form_guessed = is_form_guessed(r, mapping, names[0]);
    link.key = imp_link_key(&r->record, columns, count);
    for (; link.member < count; link.member++) {
        const wk_name heading = imp_heading_of(table, mapping->members[1].columns[link.member]).name;
        link.column = columns[link.member];
        link.heading = imp_format(r->job, "%.*s", (int)heading.length, heading.text);
        PF_TRY(record_link_column(r, link, err));
    }
    return SLUICE_OK;
}

static const st_property *find_property(const st_type_def *type, const char *name)
{
    const int at = st_type_find_property(type, name);

    for (uint32_t i = 0; at < 0 && i < type->property_count; i++)
        if (wk_is_loosely(&(wk_name){name, strlen(name)}, type->properties[i].name))
            return &type->properties[i];
    return at < 0 ? NULL : &type->properties[at];
}

/* Its note names the type of the edges, so it cannot be recorded before the first edge. */
static sluice_status record_bound_link(recording *r, const imp_bound_link *bound, sluice_error *err)
{
    const st_schema *schema = r->record.schema;
    imp_stored_link link = {stored_type(r, bound->ends[0]->name), .heading = bound->column, .key = IMP_LINK_KEY};

    for (const st_type_def *type = schema->types; !link.edges && type < schema->types + schema->type_count; type++)
        if (type->edge && &schema->types[type->from] == link.node && st_type_has_label(type, bound->label) &&
            st_type_may_have_label(&schema->types[type->to], bound->labels[1]))
            link.edges = type;
    link.column = link.edges ? find_property(link.node, bound->column) : NULL;
    if (!link.column && !bound->is_stated)
        return SLUICE_OK;
    if (!link.column) {
        (void)pf_fail_private(err, SLUICE_USAGE, "a link cannot be remembered",
                              "the link %s cannot be remembered, since it has no edge or its property has no column",
                              bound->option);
        pf_hint(err, "state it in an import whose file has a value for it");
        return SLUICE_USAGE;
    }
    if (bound->to_column)
        link.target = find_property(&schema->types[link.edges->to], bound->to_column);
    if (bound->form)
        link.form = imp_form_text(r->job, bound->form);
    return record_link_column(r, link, err);
}

static sluice_status record_table(recording *r, const imp_table *table, sluice_error *err)
{
    bool is_first_part = true;

    if (table->bound_link)
        return record_bound_link(r, table->bound_link, err);
    for (uint32_t i = table->number; i-- > 0 && is_first_part;)
        is_first_part = !is_same_reading(&r->named[i], &r->named[table->number]);
    if (is_first_part)
        PF_TRY(record_reading(r, table, err));
    for (uint32_t i = 0; r->is_mapped && i < table->mapping_count; i++)
        PF_TRY(record_link(r, table, &table->mappings[i], err));
    return SLUICE_OK;
}

static sluice_status remember(recording *r, const st_view *base, const st_schema *schema, sluice_error *err)
{
    imp_job *job = r->job;

    r->changes_graph = r->delta->edit_count > 0 || st_delta_changes_schema(r->delta);
    r->record = (imp_record){.schema = schema, .arena = &job->arena};
    PF_TRY(imp_record_read(base, &r->record, err));
    if (job->exported_text)
        return imp_record_adopt(&r->record, job->exported_text, r->delta, err);
    for (size_t i = 0; i < r->record.readings.count; i++)
        r->order = r->record.readings.items[i].order >= r->order ? r->record.readings.items[i].order + 1 : r->order;
    IMP_NEW(job, r->named, job->table_count);
    for (uint32_t i = 0; i < job->table_count; i++)
        r->named[i] = identify(r, &job->tables[i]);
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(record_table(r, &job->tables[i], err));
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status imp_remember_mapped(void *context, const st_view *base, const st_schema *schema, st_delta *delta,
                                  sluice_error *err)
{
    return remember(&(recording){.job = context, .delta = delta, .is_mapped = true}, base, schema, err);
}

sluice_status imp_remember_bound(void *context, const st_view *base, const st_schema *schema, st_delta *delta,
                                 sluice_error *err)
{
    return remember(&(recording){.job = context, .delta = delta}, base, schema, err);
}
