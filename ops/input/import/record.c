/*
 * The notes of imports (record.h). Their texts are JSON objects, which docs/internals/format.md "Notes" describes. They name
 * types and properties by id. Whatever refers to a dropped one is skipped.
 */
#include "ops/input/import/record.h"
#include "adapters/load/load_supplied.h"
#include "ops/input/import/links.h"
#include <inttypes.h>

#define READING_KEY  "input-"
#define REPEATED_KEY "repeated-" /* the key of a reading follows */

static const char *const header_names[] = {
    [IMP_HEADER_FOUND] = "found", [IMP_HEADER_EACH] = "each", [IMP_HEADER_FIRST] = "first"};

static const char *format(const imp_record *record, const char *fmt, ...) PF_PRINTF(2, 3);
static const char *format(const imp_record *record, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = pf_arena_vformat(record->arena, fmt, args);
    va_end(args);
    return text ? text : "";
}

sluice_status imp_stored_types_add(pf_arena *arena, imp_stored_types *types, imp_stored_type added, sluice_error *err)
{
    if (!added.type || imp_stored_types_have(types, added.type->name))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(arena, types, 1, err));
    types->items[types->count++] = added;
    return SLUICE_OK;
}

bool imp_stored_types_have(const imp_stored_types *types, const char *name)
{
    for (size_t i = 0; i < types->count; i++)
        if (strcmp(types->items[i].type->name, name) == 0)
            return true;
    return false;
}

const char *imp_reading_name(const imp_reading *reading)
{
    return reading->type && !reading->name_is_label ? reading->type->name : reading->name;
}

const char *imp_forgettable_name(const imp_reading *reading)
{
    if (reading->type)
        return reading->type->name;
    if (reading->name)
        return reading->name;
    return reading->filled.count > 0 ? reading->filled.items[0].type->name : "TYPE";
}

const imp_stored_endpoints *imp_find_endpoint_columns(const imp_reading *reading, const char *label)
{
    const imp_stored_endpoints *found = NULL;

    for (size_t i = 0; i < reading->endpoints.count; i++) {
        const imp_stored_endpoints *ends = &reading->endpoints.items[i];
        if (ends->label ? strcmp(ends->label, label) == 0 : !found)
            found = ends;
    }
    return found && found->columns[0] ? found : NULL;
}

bool imp_have_same_target(const imp_reading *a, const imp_reading *b)
{
    if (a->type || b->type)
        return a->type == b->type;
    return a->name && b->name ? strcmp(a->name, b->name) == 0 : a->name == b->name;
}

void imp_reading_override(imp_reading *reading, const imp_job *job, const wk_dialect *stated, bool is_delimited)
{
    const op_value *header = imp_option(job, "header");
    wk_dialect *dialect = &reading->dialect;

    reading->has_stated_delimiter |= stated->delimiter != 0;
    reading->has_stated_quote |= stated->quote != 0;
    reading->has_stated_no_header |= stated->no_header;
    if (stated->delimiter)
        dialect->whitespace = dialect->skip_initial_space = false;
    if (stated->quote || stated->no_quote) {
        dialect->quote = 0;
        dialect->no_quote = false;
    }
    if (stated->no_header)
        reading->header = IMP_HEADER_UNKNOWN;
    if (is_delimited && imp_option(job, "skip-lines")->given) /* in a dialect, 0 means that it is not stated */
        dialect->skip_lines = 0;
    if (is_delimited && header->given) {
        reading->header = header->number ? IMP_HEADER_FIRST : IMP_HEADER_EACH;
        dialect->no_header = false;
        dialect->columns = NULL;
    }
    imp_dialect_overlay(dialect, stated);
}

/* ---- reading ---- */

static const char *text_of(const imp_record *record, const st_node *node)
{
    return node && node->kind == ST_NODE_STRING ? format(record, "%s", node->text) : NULL;
}

static const st_type_def *type_of(const imp_record *record, const st_node *id)
{
    uint64_t table;

    if (record->has_names)
        return id && id->kind == ST_NODE_STRING ? st_schema_find(record->schema, id->text) : NULL;
    return id && id->kind == ST_NODE_NUMBER && st_json_text_is_u64(id->text, &table)
               ? st_schema_find_table(record->schema, table)
               : NULL;
}

/* A referenced property that has got another type has another id, and is found by its name. */
static const st_property *find_target(const st_type_def *node, const st_node *root)
{
    int at = st_type_find_property_id(node, op_member_number(root, "target"));

    if (at < 0 && op_member_text(root, "target_name"))
        at = st_type_find_property(node, op_member_text(root, "target_name"));
    return at < 0 ? NULL : &node->properties[at];
}

typedef struct note_reader {
    imp_record *record;
    const st_note *note;
} note_reader;

static sluice_status read_link(void *context, const st_node *root, sluice_error *err)
{
    imp_record *record = ((const note_reader *)context)->record;
    const st_note *note = ((const note_reader *)context)->note;
    imp_stored_link link = {.node = st_schema_find_table(record->schema, note->table),
                            .edges = type_of(record, op_member(root, "edges")),
                            .heading = text_of(record, op_member(root, "column")),
                            .form = text_of(record, op_member(root, "items")),
                            .is_form_guessed = op_member_bool(root, "guessed"),
                            .key = format(record, "%s", note->key)};
    const uint64_t member = op_member_number(root, "member"), members = op_member_number(root, "members");

    if (!link.node || !note->property)
        return SLUICE_OK;
    const bool has_one_column = members == 0 && member == 0;
    const bool has_several = members > 1 && members <= ST_KEY_MEMBERS_MAX && member < members && !link.form &&
                             !op_member(root, "target") && !op_member(root, "target_name");
    if (!(has_one_column || has_several) || (link.form && !imp_form_parse((wk_name){link.form, strlen(link.form)})))
        return pf_fail(err, record->has_names ? SLUICE_INPUT_SYNTAX : SLUICE_CORRUPT,
                       "the record of a link is malformed");
    link.member = (uint32_t)member;
    link.members = (uint32_t)members;
    link.column = &link.node->properties[st_type_find_property_id(link.node, note->property)];
    if (!link.heading || !link.edges || !link.edges->edge || &record->schema->types[link.edges->from] != link.node ||
        ((op_member(root, "target") || op_member(root, "target_name")) &&
         !(link.target = find_target(&record->schema->types[link.edges->to], root)))) {
        PF_TRY(PF_ARENA_RESERVE(record->arena, &record->unlinked, 1, err));
        record->unlinked.items[record->unlinked.count++] = link.column;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_RESERVE(record->arena, &record->links, 1, err));
    record->links.items[record->links.count++] = link;
    return SLUICE_OK;
}

static sluice_status read_types(const imp_record *record, const st_node *root, const char *name,
                                imp_stored_types *types, uint32_t first_position, sluice_error *err)
{
    IMP_EACH (const st_node, id, op_member_first(root, name))
        PF_TRY(imp_stored_types_add(record->arena, types, (imp_stored_type){type_of(record, id), first_position}, err));
    return SLUICE_OK;
}

static sluice_status read_endpoints(const imp_record *record, const st_node *item, imp_reading *reading,
                                    sluice_error *err)
{
    imp_stored_endpoints ends = {
        .label = text_of(record, op_member(item, "label")),
        .types = {type_of(record, op_member(item, "from")), type_of(record, op_member(item, "to"))},
        .columns = {text_of(record, op_member(item, "from_column")), text_of(record, op_member(item, "to_column"))},
        .are_stated = op_member_bool(item, "stated")};

    if (!ends.types[0] || !ends.types[1])
        ends.types[0] = ends.types[1] = NULL;
    if (!ends.columns[0] || !ends.columns[1])
        ends.columns[0] = ends.columns[1] = NULL;
    if (!ends.types[0] && !ends.columns[0])
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(record->arena, &reading->endpoints, 1, err));
    reading->endpoints.items[reading->endpoints.count++] = ends;
    return SLUICE_OK;
}

static sluice_status read_decisions(const imp_record *record, const st_node *root, imp_reading *reading,
                                    sluice_error *err)
{
    const char *header = op_member_text(root, "header");

    reading->format = op_member_text(root, "format") ? format(record, "%s", op_member_text(root, "format")) : "";
    PF_TRY(imp_dialect_read(op_member(root, "options"), record->arena, &reading->dialect, err));
    for (imp_header_row row = IMP_HEADER_FOUND; header && row <= IMP_HEADER_FIRST; row++)
        reading->header = strcmp(header, header_names[row]) == 0 ? row : reading->header;
    reading->label = text_of(record, op_member(root, "label"));
    reading->as_text = op_member_bool(root, "as_text");
    reading->has_one_column = op_member_bool(root, "one_column");
    reading->creates_nodes = op_member_bool(root, "create_nodes");
    reading->omits_dangling = op_member_bool(root, "omit_dangling");
    reading->drops_duplicates = op_member_bool(root, "drop_duplicates");
    reading->was_planned = op_member_bool(root, "planned");
    reading->has_declared_types = op_member_bool(root, "declared");
    reading->has_guessed_quotes = op_member_bool(root, "guessed_quotes");
    PF_TRY(read_types(record, root, "implied", &reading->implied, 0, err));
    PF_TRY(read_types(record, root, "keyed", &reading->keyed, 0, err));
    PF_TRY(read_types(record, root, "positions_0", &reading->numbered, 0, err));
    PF_TRY(read_types(record, root, "positions_1", &reading->numbered, 1, err));
    IMP_EACH (const st_node, item, op_member_first(root, "endpoints"))
        PF_TRY(read_endpoints(record, item, reading, err));
    return SLUICE_OK;
}

/* Release 0.5.0 recorded none of this. It detected single quotes and missing header rows, but hardly ever names for columns. */
static void read_origins(const st_node *root, imp_reading *reading)
{
    const bool is_recorded = op_member(root, "padded") != NULL;

    if (is_recorded)
        reading->padding = op_member_bool(root, "padded") ? IMP_PADDED : IMP_UNPADDED;
    reading->has_stated_delimiter = op_member_bool(root, "stated_delimiter");
    reading->has_stated_quote =
        is_recorded ? op_member_bool(root, "stated_quote") : reading->dialect.quote && reading->dialect.quote != '\'';
    reading->has_stated_no_header =
        is_recorded ? op_member_bool(root, "stated_no_header") : reading->dialect.columns != NULL;
}

static imp_signs read_signs(const st_node *root)
{
    return (imp_signs){.skipped_word = (uint32_t)op_member_number(root, "skipped_word"),
                       .is_row_skipped = op_member_bool(root, "skipped_row"),
                       .odd_word = (uint32_t)op_member_number(root, "odd_word"),
                       .names = (uint32_t)op_member_number(root, "names"),
                       .name_order = (uint32_t)op_member_number(root, "name_order"),
                       .has_total = op_member_bool(root, "total"),
                       .is_quoted = op_member_bool(root, "quoted")};
}

static sluice_status read_names(const imp_record *record, const st_node *root, const char *member, imp_names *names,
                                sluice_error *err)
{
    IMP_EACH (const st_node, item, op_member_first(root, member)) {
        const char *name = text_of(record, item);
        PF_TRY(PF_ARENA_RESERVE(record->arena, names, 1, err));
        names->items[names->count++] = name ? name : "";
    }
    return SLUICE_OK;
}

static sluice_status read_reading(void *context, const st_node *root, sluice_error *err)
{
    imp_record *record = ((const note_reader *)context)->record;
    const st_note *note = ((const note_reader *)context)->note;
    imp_reading reading = {.type = note->table ? st_schema_find_table(record->schema, note->table) : NULL,
                           .file = strtoull(note->key + strlen(READING_KEY), NULL, 16),
                           .order = op_member_number(root, "order"),
                           .name = text_of(record, op_member(root, "name")),
                           .name_is_label = op_member_bool(root, "name_is_label"),
                           .name_was_given = op_member_bool(root, "name_was_given")};

    if (reading.type && !reading.name)
        return pf_fail(err, SLUICE_CORRUPT, "the record of an import lacks a name");
    PF_TRY(read_types(record, root, "filled", &reading.filled, 0, err));
    PF_TRY(read_decisions(record, root, &reading, err));
    read_origins(root, &reading);
    reading.signs = read_signs(root);
    PF_TRY(read_names(record, root, "padded_columns", &reading.padded_columns, err));
    PF_TRY(read_names(record, root, "shared_nodes", &reading.shared[0], err));
    PF_TRY(read_names(record, root, "shared_edges", &reading.shared[1], err));
    PF_TRY(read_names(record, root, "supplied", &reading.supplied, err));
    PF_TRY(read_names(record, root, "identify_by", &reading.identifying, err));
    PF_TRY(read_names(record, root, "keep", &reading.kept, err));
    reading.knows_supplied = op_member_bool(root, "all_supplied");
    reading.has_guessed_key = op_member_bool(root, "guessed_key");
    PF_TRY(PF_ARENA_RESERVE(record->arena, &record->readings, 1, err));
    record->readings.items[record->readings.count++] = reading;
    return SLUICE_OK;
}

/* The subject and key of a reading's note. */
static st_note identify_note(const imp_record *record, const imp_reading *reading, const char *prefix)
{
    const char *key = format(record, "%s" READING_KEY "%016" PRIx64, prefix, reading->file);

    if (!reading->type && reading->name) /* one file may be imported under several labels */
        key = format(record, "%s-%016" PRIx64, key, pf_xxh64_of(reading->name, strlen(reading->name)));
    return (st_note){reading->type ? reading->type->table : 0, 0, key, ""};
}

/* The note sorts after that of its reading. Without one, it is ignored. */
static sluice_status read_repeated(void *context, const st_node *root, sluice_error *err)
{
    imp_record *record = ((const note_reader *)context)->record;
    const st_note *note = ((const note_reader *)context)->note;

    for (size_t i = 0; i < record->readings.count; i++) {
        imp_repeated_names *names = &record->readings.items[i].repeated;
        const st_note own = identify_note(record, &record->readings.items[i], REPEATED_KEY);
        if (own.table != note->table || strcmp(own.key, note->key) != 0)
            continue;
        IMP_EACH (const st_node, item, op_member_first(root, "repeated")) {
            imp_repeated_name name = {.column = text_of(record, op_member(item, "column"))};
            PF_TRY(read_names(record, item, "properties", &name.properties, err));
            PF_TRY(PF_ARENA_RESERVE(record->arena, names, 1, err));
            if (name.column && name.properties.count > 0)
                names->items[names->count++] = name;
        }
    }
    return SLUICE_OK;
}

uint32_t imp_list_link_members(const imp_record *record, const imp_stored_link *link,
                               const imp_stored_link *ret_members[ST_KEY_MEMBERS_MAX])
{
    uint32_t found = 0; /* bits by member */

    ret_members[0] = link;
    if (link->members == 0)
        return 1;
    for (const imp_stored_link *other = record->links.items; other < record->links.items + record->links.count; other++)
        if (other->node == link->node && other->members == link->members && strcmp(other->key, link->key) == 0) {
            ret_members[other->member] = other;
            found |= 1u << other->member;
        }
    const bool fits_key = link->members == record->schema->types[link->edges->to].key_count;
    return fits_key && found == (1u << link->members) - 1 ? link->members : 0;
}

static void drop_incomplete_links(imp_record *record)
{
    const imp_stored_link *members[ST_KEY_MEMBERS_MAX];

    for (size_t i = record->links.count; i-- > 0;)
        if (imp_list_link_members(record, &record->links.items[i], members) == 0)
            record->links.items[i] = record->links.items[--record->links.count];
}

static sluice_status read_inferred(imp_record *record, const st_note *note, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(record->schema, note->table);

    if (!type || strcmp(note->key, IMP_INFERRED_KEY) != 0)
        return SLUICE_OK;
    return imp_stored_types_add(record->arena, &record->inferred, (imp_stored_type){.type = type}, err);
}

sluice_status imp_read_note(imp_record *record, const st_note *note, const st_node *text, sluice_error *err)
{
    if (strncmp(note->key, IMP_LINK_KEY, strlen(IMP_LINK_KEY)) == 0)
        return read_link(&(note_reader){record, note}, text, err);
    if (strncmp(note->key, READING_KEY, strlen(READING_KEY)) == 0)
        return read_reading(&(note_reader){record, note}, text, err);
    if (strncmp(note->key, REPEATED_KEY, strlen(REPEATED_KEY)) == 0)
        return read_repeated(&(note_reader){record, note}, text, err);
    return read_inferred(record, note, err);
}

static sluice_status keep_columns(imp_record *record, const st_note *note, sluice_error *err)
{
    PF_TRY(PF_ARENA_RESERVE(record->arena, &record->columns, 1, err));
    record->columns.items[record->columns.count++] =
        (st_note){note->table, 0, format(record, "%s", note->key), format(record, "%s", note->text)};
    return SLUICE_OK;
}

static sluice_status read_notes(const st_view *view, bool with_readings, imp_record *record, sluice_error *err)
{
    st_notes notes;
    sluice_status status = st_notes_read(view, record->schema, &notes, err);

    for (size_t i = 0; i < notes.count && status == SLUICE_OK; i++) {
        const st_note *note = &notes.items[i];
        const bool is_link = strncmp(note->key, IMP_LINK_KEY, strlen(IMP_LINK_KEY)) == 0;
        if (is_link || (with_readings && strncmp(note->key, READING_KEY, strlen(READING_KEY)) == 0))
            status = op_with_document(note->text, strlen(note->text), is_link ? read_link : read_reading,
                                      &(note_reader){record, note}, err);
        else if (with_readings && strncmp(note->key, REPEATED_KEY, strlen(REPEATED_KEY)) == 0)
            status = op_with_document(note->text, strlen(note->text), read_repeated, &(note_reader){record, note}, err);
        else if (with_readings && co_load_is_columns_note(note, note->table))
            status = keep_columns(record, note, err);
        else if (with_readings)
            status = read_inferred(record, note, err);
    }
    st_notes_free(&notes);
    drop_incomplete_links(record);
    return status == SLUICE_OK && record->arena->failed ? pf_fail_memory(err) : status;
}

sluice_status imp_record_read(const st_view *view, imp_record *record, sluice_error *err)
{
    return read_notes(view, true, record, err);
}

sluice_status imp_record_read_links(const st_view *view, imp_record *record, sluice_error *err)
{
    return read_notes(view, false, record, err);
}

bool imp_has_filled(const imp_reading *reading, const st_type_def *type)
{
    return (reading->type && strcmp(reading->type->name, type->name) == 0) ||
           imp_stored_types_have(&reading->filled, type->name) || imp_stored_types_have(&reading->implied, type->name);
}

bool imp_record_has_inferred(const imp_record *record, const st_type_def *type)
{
    for (size_t i = 0; i < record->readings.count; i++)
        if (imp_has_filled(&record->readings.items[i], type) && !record->readings.items[i].has_declared_types)
            return true;
    return imp_stored_types_have(&record->inferred, type->name);
}

const imp_stored_link *imp_find_link(const imp_record *record, const st_property *column)
{
    for (size_t i = 0; i < record->links.count; i++)
        if (record->links.items[i].column == column && record->links.items[i].members == 0)
            return &record->links.items[i];
    return NULL;
}

const st_type_def *imp_find_unrecorded_link(const imp_record *record, const st_type_def *node,
                                            const st_property *column)
{
    const st_type_def *edges = st_schema_find(record->schema, format(record, "%s_%s", node->name, column->name));
    bool is_unrecorded =
        edges && edges->edge && &record->schema->types[edges->from] == node && !imp_find_link(record, column);

    for (size_t i = 0; is_unrecorded && i < record->unlinked.count; i++)
        is_unrecorded = record->unlinked.items[i] != column;
    for (size_t i = 0; is_unrecorded && i < record->readings.count; i++)
        is_unrecorded = record->readings.items[i].type != edges;
    return is_unrecorded ? edges : NULL;
}

/* ---- writing. Members that are absent, false or empty are omitted. ---- */

static void put_text(st_json *json, const char *name, const char *text)
{
    if (text)
        op_put_text(json, name, text);
}

static void put_flag(st_json *json, const char *name, bool value)
{
    if (value)
        op_put_bool(json, name, true);
}

static void put_names(st_json *json, const char *member, const imp_names *names)
{
    if (names->count == 0)
        return;
    op_put_array(json, member);
    for (size_t i = 0; i < names->count; i++)
        st_json_lossy_text(json, names->items[i], strlen(names->items[i]));
    st_json_array_end(json);
}

static void put_word(st_json *json, const char *name, uint32_t word)
{
    if (word)
        op_put_number(json, name, word);
}

static void put_type(st_json *json, const imp_record *record, const st_type_def *type)
{
    if (record->has_names)
        st_json_text(json, type->name);
    else
        st_json_unsigned(json, type->table);
}

static void put_types(st_json *json, const imp_record *record, const char *name, const imp_stored_types *types,
                      uint32_t first_position)
{
    bool any = false;

    for (size_t i = 0; i < types->count; i++) {
        if (types->items[i].first_position != first_position)
            continue;
        if (!any)
            op_put_array(json, name);
        any = true;
        put_type(json, record, types->items[i].type);
    }
    if (any)
        st_json_array_end(json);
}

static void put_endpoints(st_json *json, const imp_record *record, const imp_stored_endpoints *ends)
{
    st_json_object(json);
    put_text(json, "label", ends->label);
    for (int end = 0; end < 2; end++) {
        if (ends->types[end]) {
            st_json_name(json, end ? "to" : "from");
            put_type(json, record, ends->types[end]);
        }
        put_text(json, end ? "to_column" : "from_column", ends->columns[end]);
    }
    put_flag(json, "stated", ends->are_stated);
    st_json_object_end(json);
}

static void put_repeated(st_json *json, const imp_record *record, const void *value)
{
    const imp_reading *reading = value;

    (void)record;
    put_text(json, "name", reading->name); /* earlier releases require it of an export's notes about a type */
    op_put_array(json, "repeated");
    for (size_t i = 0; i < reading->repeated.count; i++) {
        st_json_object(json);
        op_put_text(json, "column", reading->repeated.items[i].column);
        put_names(json, "properties", &reading->repeated.items[i].properties);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void put_decisions(st_json *json, const imp_record *record, const void *value)
{
    const imp_reading *reading = value;

    op_put_text(json, "format", reading->format);
    imp_dialect_put(json, &reading->dialect);
    put_text(json, "header", header_names[reading->header]);
    put_text(json, "label", reading->label);
    put_flag(json, "as_text", reading->as_text);
    put_flag(json, "one_column", reading->has_one_column);
    put_flag(json, "create_nodes", reading->creates_nodes);
    put_flag(json, "omit_dangling", reading->omits_dangling);
    put_flag(json, "drop_duplicates", reading->drops_duplicates);
    put_flag(json, "planned", reading->was_planned);
    put_flag(json, "guessed_key", reading->has_guessed_key);
    put_names(json, "identify_by", &reading->identifying);
    put_names(json, "keep", &reading->kept);
    put_flag(json, "declared", reading->has_declared_types);
    put_flag(json, "guessed_quotes", reading->has_guessed_quotes);
    /* A flag that is stated for a doubtful line decides what that line is. */
    put_flag(json, "skipped_row", reading->signs.is_row_skipped);
    if (reading->signs.is_row_skipped)
        put_word(json, "skipped_word", reading->signs.skipped_word);
    put_word(json, "odd_word", reading->signs.odd_word);
    put_types(json, record, "implied", &reading->implied, 0);
    put_types(json, record, "keyed", &reading->keyed, 0);
    put_types(json, record, "positions_0", &reading->numbered, 0);
    put_types(json, record, "positions_1", &reading->numbered, 1);
    if (reading->endpoints.count == 0)
        return;
    op_put_array(json, "endpoints");
    for (size_t i = 0; i < reading->endpoints.count; i++)
        put_endpoints(json, record, &reading->endpoints.items[i]);
    st_json_array_end(json);
}

static void put_reading(st_json *json, const imp_record *record, const void *value)
{
    const imp_reading *reading = value;

    op_put_number(json, "order", reading->order);
    put_text(json, "name", reading->name);
    put_flag(json, "name_is_label", reading->name_is_label);
    put_flag(json, "name_was_given", reading->name_was_given);
    put_types(json, record, "filled", &reading->filled, 0);
    put_decisions(json, record, reading);
    op_put_bool(json, "padded", reading->padding == IMP_PADDED);
    put_names(json, "padded_columns", &reading->padded_columns);
    put_names(json, "shared_nodes", &reading->shared[0]);
    put_names(json, "shared_edges", &reading->shared[1]);
    put_names(json, "supplied", &reading->supplied);
    put_flag(json, "all_supplied", reading->knows_supplied);
    put_flag(json, "stated_delimiter", reading->has_stated_delimiter);
    put_flag(json, "stated_quote", reading->has_stated_quote);
    put_flag(json, "stated_no_header", reading->has_stated_no_header);
    put_flag(json, "quoted", reading->signs.is_quoted);
    put_flag(json, "total", reading->signs.has_total);
    put_word(json, "names", reading->signs.names);
    put_word(json, "name_order", reading->signs.name_order);
    if (!reading->signs.is_row_skipped)
        put_word(json, "skipped_word", reading->signs.skipped_word);
}

static void put_link(st_json *json, const imp_record *record, const void *value)
{
    const imp_stored_link *link = value;

    st_json_name(json, "edges");
    put_type(json, record, link->edges);
    op_put_text(json, "column", link->heading);
    put_text(json, "items", link->form);
    put_flag(json, "guessed", link->is_form_guessed);
    put_word(json, "member", link->member);
    put_word(json, "members", link->members);
    if (!link->target)
        return;
    if (!record->has_names)
        op_put_number(json, "target", link->target->id);
    op_put_text(json, "target_name", link->target->name);
}

static sluice_status encode(const imp_record *record,
                            void (*put)(st_json *json, const imp_record *record, const void *value), const void *value,
                            const char **ret_text, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;

    st_json_begin(&json, &text);
    st_json_object(&json);
    put(&json, record, value);
    st_json_object_end(&json);
    const sluice_status status = st_json_end(&json, false, err);
    *ret_text = status == SLUICE_OK ? format(record, "%.*s", (int)text.length, (const char *)text.data) : "";
    pf_buffer_free(&text);
    return status == SLUICE_OK && record->arena->failed ? pf_fail_memory(err) : status;
}

const char *imp_link_key(const imp_record *record, const st_property *const *columns, uint32_t count)
{
    const char *key = IMP_LINK_KEY;

    for (uint32_t i = 0; count > 1 && i < count; i++)
        key = format(record, "%s-%" PRIu64, key, (uint64_t)columns[i]->id);
    return key;
}

sluice_status imp_link_note(const imp_record *record, const imp_stored_link *link, st_note *ret_note, sluice_error *err)
{
    *ret_note = (st_note){link->node->table, link->column->id, link->key, ""};
    return encode(record, put_link, link, &ret_note->text, err);
}

sluice_status imp_reading_note(const imp_record *record, const imp_reading *reading, st_note *ret_note,
                               sluice_error *err)
{
    *ret_note = identify_note(record, reading, "");
    return encode(record, put_reading, reading, &ret_note->text, err);
}

sluice_status imp_repeated_note(const imp_record *record, const imp_reading *reading, st_note *ret_note,
                                sluice_error *err)
{
    *ret_note = identify_note(record, reading, REPEATED_KEY);
    return encode(record, put_repeated, reading, &ret_note->text, err);
}

sluice_status imp_put_reading(const imp_record *record, const imp_reading *reading, st_delta *delta, sluice_error *err)
{
    st_note note;

    PF_TRY(imp_reading_note(record, reading, &note, err));
    PF_TRY(st_notes_put(delta, &note, err));
    if (reading->repeated.count == 0)
        return SLUICE_OK;
    PF_TRY(imp_repeated_note(record, reading, &note, err));
    return st_notes_put(delta, &note, err);
}

sluice_status imp_remove_reading(const imp_record *record, const imp_reading *reading, st_delta *delta,
                                 sluice_error *err)
{
    const st_note own = identify_note(record, reading, ""), repeated = identify_note(record, reading, REPEATED_KEY);

    if (record->arena->failed)
        return pf_fail_memory(err);
    if (reading->repeated.count > 0)
        PF_TRY(st_notes_put(delta, &repeated, err));
    return st_notes_put(delta, &own, err);
}

static sluice_status encode_decisions(const imp_record *record, imp_reading reading, const char **ret_text,
                                      sluice_error *err)
{
    const imp_stored_endpoints *endpoints = reading.endpoints.items;
    const char *repeated;

    PF_TRY(PF_ARENA_NEW(record->arena, reading.endpoints.items, reading.endpoints.count + 1, err));
    for (size_t i = 0; i < reading.endpoints.count; i++) {
        reading.endpoints.items[i] = endpoints[i];
        reading.endpoints.items[i].are_stated = false;
    }
    reading.name = NULL; /* it is no decision */
    PF_TRY(encode(record, put_repeated, &reading, &repeated, err));
    PF_TRY(encode(record, put_decisions, &reading, ret_text, err));
    *ret_text = format(record, "%s%s", *ret_text, repeated);
    return record->arena->failed ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status imp_readings_agree(const imp_record *record, const imp_reading *a, const imp_reading *b, bool *ret_agree,
                                 sluice_error *err)
{
    const char *one, *other;

    PF_TRY(encode_decisions(record, *a, &one, err));
    PF_TRY(encode_decisions(record, *b, &other, err));
    *ret_agree = strcmp(one, other) == 0;
    return SLUICE_OK;
}

sluice_status imp_readings_are_equal(const imp_record *record, const imp_reading *a, imp_reading b, bool *ret_equal,
                                     sluice_error *err)
{
    const char *one, *other;

    b.order = a->order;
    bool has_same_types = a->filled.count == b.filled.count;
    for (size_t i = 0; has_same_types && i < b.filled.count; i++)
        has_same_types = imp_stored_types_have(&a->filled, b.filled.items[i].type->name);
    if (has_same_types) /* their order follows that of the rows */
        b.filled = a->filled;
    b.name_was_given = a->name_was_given;
    PF_TRY(encode(record, put_reading, a, &one, err));
    PF_TRY(encode(record, put_reading, &b, &other, err));
    *ret_equal = a->padding != IMP_PADDING_UNKNOWN && strcmp(one, other) == 0;
    return SLUICE_OK;
}

/* ---- as flags ---- */

/* The type of a link's rows and its columns, joined by these two separators. */
static const char *join_columns(const imp_record *record, const imp_stored_link *link, char first, char other)
{
    const imp_stored_link *members[ST_KEY_MEMBERS_MAX];
    const uint32_t count = imp_list_link_members(record, link, members);
    const char *text = link->node->name;

    for (uint32_t i = 0; i < count; i++)
        text = format(record, "%s%c%s", text, i ? other : first, members[i]->column->name);
    return text;
}

const char *imp_link_name(const imp_record *record, const imp_stored_link *link)
{
    return join_columns(record, link, '.', ',');
}

const char *imp_link_choice(const imp_record *record, const imp_stored_link *link)
{
    const char *usual = join_columns(record, link, '_', '_');

    return format(record, "%s=%s%s%s%s", imp_link_name(record, link), record->schema->types[link->edges->to].name,
                  link->target ? format(record, ".%s", link->target->name) : "",
                  link->form ? format(record, "[%s]", link->form) : "",
                  strcmp(usual, link->edges->name) != 0 ? format(record, ":%s", link->edges->name) : "");
}

const char *imp_key_choice(const imp_record *record, const st_type_def *type)
{
    const char *choice = format(record, "%s=", type->name);

    for (uint32_t i = 0; i < type->key_count; i++)
        choice = format(record, "%s%s%s", choice, i ? "," : "", type->properties[type->key[i]].name);
    return choice;
}

const char *imp_endpoints_choice(const imp_record *record, const imp_stored_endpoints *e)
{
    const char *ends[2];

    for (int end = 0; end < 2; end++)
        ends[end] = format(record, "%s%s%s", e->types[end] ? e->types[end]->name : "", e->columns[end] ? ":" : "",
                           e->columns[end] ? e->columns[end] : "");
    return format(record, "%s,%s", ends[0], ends[1]);
}

/* `value` may be NULL. */
static const char *add_flag(const imp_record *record, const char *flags, const char *name, const char *value)
{
    char word[PF_WORD_BYTES];

    return format(record, "%s%s--%s%s%s", flags, flags[0] ? " " : "", name, value ? " " : "",
                  !value     ? ""
                  : value[0] ? pf_word(word, value)
                             : "''");
}

static const char *add_null_flags(const imp_record *record, const char *flags, const char *words)
{
    for (const char *at = words; at; at = at[0] ? at + 1 : NULL) {
        const int length = (int)strcspn(at, "\n");
        flags = add_flag(record, flags, "null", format(record, "%.*s", length, at));
        at += length;
    }
    return flags;
}

static const char *add_dialect_flags(const imp_record *record, const char *flags, const wk_dialect *d)
{
    const struct {
        const char *name, *value;
        bool is_set;
    } rows[] = {
        {"format", d->format, d->format},
        {"delimiter", d->delimiter == '\t' ? "tab" : (char[]){d->delimiter, '\0'}, d->delimiter},
        {"quote", (char[]){d->quote, '\0'}, d->quote || d->no_quote},
        {"escape", (char[]){d->escape, '\0'}, d->escape},
        {"null", d->null_token, d->null_token},
        {"quoted-nulls", NULL, d->quoted_nulls},
        {"encoding", d->encoding, d->encoding},
        {"skip-lines", format(record, "%" PRIu32, d->skip_lines), d->skip_lines},
        {"comment", (char[]){d->comment, '\0'}, d->comment},
        {"short-rows", NULL, d->short_rows},
        {"trim", NULL, d->trim},
        {"date-format", d->spelling.date_format, d->spelling.date_format},
        {"decimal-comma", NULL, d->spelling.decimal_comma},
        {"no-header", NULL, d->no_header},
        {"columns", d->columns, d->columns},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].is_set && strcmp(rows[i].name, "null") == 0)
            flags = add_null_flags(record, flags, rows[i].value);
        else if (rows[i].is_set)
            flags = add_flag(record, flags, rows[i].name, rows[i].value);
    return flags;
}

/* A format that was found is shown as the --type that states it. */
static const char *add_type_flags(const imp_record *record, const char *flags, const char *name, const wk_dialect *d)
{
    for (const char *at = d->column_types; at; at = at[0] ? at + 1 : NULL) {
        const int length = (int)strcspn(at, "\n");
        const char *item = format(record, "%s%.*s", at[0] == '.' && name ? name : "", length, at);
        const char *options = strstr(item, "={");
        at += length;
        if (options && (strstr(options, "{null:") || strstr(options, "{}")))
            continue;
        if (options)
            item = format(record, "%.*s=%s%s", (int)(options - item), item,
                          !strstr(options, "format:") ? "float64"
                          : strstr(options, "%M")     ? "timestamp"
                                                      : "date",
                          options + 1);
        flags = add_flag(record, flags, "type", item);
    }
    return flags;
}

const char *imp_reading_flags(const imp_record *record, const imp_reading *reading)
{
    const st_type_def *type = reading->type;
    const char *flags = "", *name = imp_reading_name(reading);
    const bool has_key = type && !st_has_generated_key(type) && (!type->edge || type->identity == ST_EDGE_KEYED);

    if (has_key) /* it is the schema's, but users look for it here */
        flags = add_flag(record, flags, type->edge ? "edge-key" : "key", imp_key_choice(record, type));
    flags = add_dialect_flags(record, flags, &reading->dialect);
    flags = add_type_flags(record, flags, name, &reading->dialect);
    if (reading->header != IMP_HEADER_UNKNOWN)
        flags = add_flag(record, flags, "header", reading->header == IMP_HEADER_FIRST ? "first" : "each");
    if (reading->label)
        flags = add_flag(record, flags, "label", reading->label);
    for (size_t i = 0; i < reading->endpoints.count; i++) {
        const imp_stored_endpoints *ends = &reading->endpoints.items[i];
        const char *edges = ends->label ? ends->label : name ? name : "FILE";
        flags =
            add_flag(record, flags, "endpoints", format(record, "%s=%s", edges, imp_endpoints_choice(record, ends)));
    }
    for (size_t i = 0; i < reading->numbered.count; i++)
        flags = add_flag(record, flags, "positions",
                         format(record, "%s=%" PRIu32, reading->numbered.items[i].type->name,
                                reading->numbered.items[i].first_position));
    if (reading->creates_nodes || reading->implied.count > 0)
        flags = add_flag(record, flags, "create-nodes", NULL);
    for (size_t i = 0; i < reading->identifying.count; i++)
        flags = add_flag(record, flags, "identify-by", reading->identifying.items[i]);
    for (size_t i = 0; i < reading->kept.count; i++)
        flags = add_flag(record, flags, "keep", reading->kept.items[i]);
    if (reading->omits_dangling)
        flags = add_flag(record, flags, "omit-dangling", NULL);
    return reading->drops_duplicates ? add_flag(record, flags, "drop-duplicates", NULL) : flags;
}
