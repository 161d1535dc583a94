/*
 * Imports an export under the schema that came with it, without inference. GraphML holds its schema; the other formats
 * have it in a hidden file beside the files of the types, which travels to a host as one more input.
 */
#include "ops/input/import/recall.h"
#include "ops/read/export.h"
#include "platform/files/decode.h"
#include "platform/files/path.h"

#define PIECE 65536u

static const char *const extensions[] = {"csv", "jsonl", "arrow", "parquet"};

/* The length of TYPE in TYPE.EXTENSION, perhaps with .gz or .zst; 0 for another name. */
static size_t type_length(const char *name, const char *extension)
{
    size_t length = strlen(name), size = strlen(extension);
    const char *dot = strrchr(name, '.');

    if (dot && wk_is_one_of(dot, strlen(dot), ".gz .zst"))
        length = (size_t)(dot - name);
    return length > size + 1 && name[length - size - 1] == '.' && memcmp(name + length - size, extension, size) == 0
               ? length - size - 1
               : 0;
}

bool imp_has_inference_flag(const imp_job *job)
{
    for (int i = 0; i < op_field_index(job->call->op, "plan"); i++)
        if (job->call->values[i].given && i != op_field_index(job->call->op, "plan-out"))
            return true;
    return imp_recalls_inference(job);
}

/* The input that is the schema of an export, and the extension of that export's files; NULL. */
static co_load_input *find_schema_file(imp_job *job, const char **ret_extension)
{
    co_load_input *inputs = (void *)job->inputs.data;
    char name[32];

    for (size_t e = 0; e < sizeof extensions / sizeof *extensions; e++) {
        (void)snprintf(name, sizeof name, OP_EXPORT_SCHEMA "%s" OP_EXPORT_SCHEMA_END, *ret_extension = extensions[e]);
        for (size_t i = 0; i < job->inputs.length / sizeof *inputs; i++)
            if (strcmp(pf_path_name(inputs[i].path), name) == 0)
                return &inputs[i];
    }
    return NULL;
}

static sluice_status note_found(void *context, const pf_found *found, sluice_error *err)
{
    (void)err;
    *(bool *)context |= !found->listed;
    return SLUICE_OK;
}

static sluice_status read_text(const co_load_input *file, pf_buffer *text, sluice_error *err)
{
    pf_input *input = NULL;
    sluice_status status;

    PF_TRY(file->scratch ? pf_scratch_input(file->scratch, file->path, &input, err)
                         : pf_input_open(file->path, &input, err));
    for (size_t got = 1; got > 0 && text->length <= ST_SCHEMA_FILE_MAX; text->length += got) { /* more is refused */
        PF_GOTO(status, done, pf_buffer_reserve(text, PIECE, err));
        PF_GOTO(status, done, pf_input_read(input, text->data + text->length, PIECE, &got, err));
    }
    status = pf_decode_buffer(file->path, text, err);
done:
    pf_input_close(input);
    return status;
}

static sluice_status read_schema(imp_job *job, const co_load_input *file, sluice_error *err)
{
    pf_buffer *text = &job->schema_text;

    PF_TRY(read_text(file, text, err));
    return st_schema_parse((const char *)text->data, text->length, file->path, &job->exported, err);
}

/* An object that the credentials may not read counts as missing, because they may allow only the inputs that were named. */
static sluice_status find_file(imp_job *job, const char *path, bool *ret_found, sluice_error *err)
{
    sluice_error error = {0};

    *ret_found = !pf_is_s3_url(path) && pf_path_exists(path);
    if (!pf_is_s3_url(path) || !sluice_status_retryable(imp_expand(job, path, note_found, ret_found, &error)))
        return SLUICE_OK;
    if (err)
        *err = error;
    return error.code;
}

/* Listing a directory skips the files of types whose names start with a dot. The last input is the schema. */
static sluice_status list_hidden_types(imp_job *job, const char *extension, sluice_error *err)
{
    static const char *const packings[] = {"", ".gz", ".zst"};

    PF_TRY(imp_fetch_inputs(job, err));
    const co_load_input schema =
        ((const co_load_input *)(const void *)job->inputs.data)[job->inputs.length / sizeof schema - 1];
    PF_TRY(read_schema(job, &schema, err));
    for (uint32_t i = 0; i < job->exported->type_count; i++)
        for (size_t p = 0; job->exported->types[i].name[0] == '.' && p < sizeof packings / sizeof *packings; p++) {
            const char *path = imp_format(job, "%.*s%s.%s%s", (int)(pf_path_name(schema.path) - schema.path),
                                          schema.path, job->exported->types[i].name, extension, packings[p]);
            bool found = false;
            PF_TRY(find_file(job, path, &found, err));
            if (found)
                PF_TRY(pf_buffer_append(&job->inputs, &(co_load_input){"", .path = path}, sizeof schema, err));
        }
    st_schema_free(job->exported); /* imp_open_export decides whether it applies */
    job->exported = NULL;
    job->schema_text.length = 0;
    return SLUICE_OK;
}

sluice_status imp_list_export(imp_job *job, const co_load_input *given, sluice_error *err)
{
    const co_load_input *inputs = (const void *)job->inputs.data;
    const char *file = job->inputs.length ? inputs[0].path : NULL, *extension;
    int directory = file ? (int)(pf_path_name(file) - file) : (int)strlen(given->path);

    if (given->type[0] || given->scratch || imp_option(job, "plan")->given || find_schema_file(job, &extension))
        return SLUICE_OK;
    for (size_t e = 0; e < sizeof extensions / sizeof *extensions; e++) {
        const char *path = imp_format(job, "%.*s%s" OP_EXPORT_SCHEMA "%s" OP_EXPORT_SCHEMA_END, directory,
                                      file ? file : given->path, file ? "" : "/", extensions[e]);
        bool found = false;
        if (!file || type_length(pf_path_name(file), extensions[e]))
            PF_TRY(find_file(job, path, &found, err));
        if (!found)
            continue;
        PF_TRY(pf_buffer_append(&job->inputs, &(co_load_input){"", .path = path}, sizeof *inputs, err));
        bool whole_directory =
            (size_t)directory >= strlen(given->path) && strncmp(path, given->path, strlen(given->path)) == 0;
        return whole_directory ? list_hidden_types(job, extensions[e], err) : SLUICE_OK;
    }
    return SLUICE_OK;
}

/* Is the input TYPE=DIRECTORY/TYPE.EXTENSION, with the schema of such an export in that directory? */
static sluice_status is_exported_table(imp_job *job, const co_load_input *input, bool *ret_is, sluice_error *err)
{
    const char *name = pf_path_name(input->path);

    *ret_is = false;
    for (size_t e = 0; e < sizeof extensions / sizeof *extensions; e++) {
        const size_t length = type_length(name, extensions[e]);
        if (length == 0 || length != strlen(input->type) || memcmp(name, input->type, length) != 0)
            continue;
        return find_file(job,
                         imp_format(job, "%.*s" OP_EXPORT_SCHEMA "%s" OP_EXPORT_SCHEMA_END, (int)(name - input->path),
                                    input->path, extensions[e]),
                         ret_is, err);
    }
    return SLUICE_OK;
}

sluice_status imp_detect_exported_tables(imp_job *job, sluice_error *err)
{
    const int field = op_field_index(job->call->op, "tables");
    bool are_exported = field >= 0 && job->options.input_count > 0;

    for (uint32_t i = 0; are_exported && i < job->options.input_count; i++)
        PF_TRY(is_exported_table(job, &job->options.inputs[i], &are_exported, err));
    if (are_exported)
        job->call->values[field].given = true;
    return SLUICE_OK;
}

static const st_type_def *type_of(imp_job *job, const char *path, const char *extension)
{
    const char *name = pf_path_name(path), *stem = imp_format(job, "%.*s", (int)type_length(name, extension), name);
    char substitute[OP_EXPORT_STEM_MAX];

    for (uint32_t i = 0; strchr(stem, '=') && i < job->exported->type_count; i++) {
        op_export_substitute(job->exported->types[i].name, substitute);
        if (strcmp(stem, substitute) == 0)
            return &job->exported->types[i];
    }
    return st_schema_find(job->exported, stem);
}

/* Why the inputs are not the files of an export, or of some of its types with their endpoints; NULL. */
static const char *find_misfit(imp_job *job, const co_load_input *inputs, size_t count, const char *schema_path,
                               const char *extension)
{
    const st_schema *schema = job->exported;
    size_t directory = (size_t)(pf_path_name(schema_path) - schema_path);
    bool given[ST_SCHEMA_TYPES_MAX] = {0};

    if (imp_has_inference_flag(job))
        return "a flag asks for inference";
    for (size_t i = 0; i < count; i++) {
        const st_type_def *type = type_of(job, inputs[i].path, extension);
        if (!type || inputs[i].type[0] || pf_path_name(inputs[i].path) != inputs[i].path + directory ||
            strncmp(inputs[i].path, schema_path, directory) != 0)
            return imp_format(job, "%s is not part of it", inputs[i].path);
        given[type - schema->types] = true;
    }
    for (uint32_t i = 0; i < 2 * schema->type_count; i++) {
        const st_type_def *type = &schema->types[i / 2];
        uint32_t node = i % 2 ? type->to : type->from;
        if (type->edge && given[i / 2] && !given[node] &&
            !(job->base && st_schema_find(job->base, schema->types[node].name)))
            return imp_format(job, "the file of %s is missing", schema->types[node].name);
    }
    return NULL;
}

sluice_status imp_open_export(imp_job *job, sluice_error *err)
{
    const char *extension;
    co_load_input *inputs = (void *)job->inputs.data, *found = find_schema_file(job, &extension);
    size_t others = job->inputs.length / sizeof *inputs - 1;

    if (!found || job->schema_only || imp_option(job, "plan")->given)
        return SLUICE_OK;
    const char *path = found->path;
    PF_TRY(read_schema(job, found, err));
    if (others == 0) /* it stays, as a table without mappings */
        return SLUICE_OK;
    memmove(found, found + 1, (others - (size_t)(found - inputs)) * sizeof *inputs);
    job->inputs.length -= sizeof *inputs;
    const char *misfit = find_misfit(job, inputs, others, path, extension);
    if (misfit) {
        op_warn(job->call, OP_WARN_EXPORT_MISMATCH,
                "warning: types and keys are inferred, not taken from the export's %s: %s; to keep them, import the "
                "export by itself, with the files of its endpoints and without such flags",
                path, misfit);
        st_schema_free(job->exported);
        job->exported = NULL;
    }
    for (size_t i = 0; !misfit && i < others; i++) {
        inputs[i].type = type_of(job, inputs[i].path, extension)->name;
        inputs[i].dialect = &job->options.dialect; /* so that none is detected */
    }
    return SLUICE_OK;
}

/* ---- the types and marks of single files ---- */

#define CSV_SCHEMA   OP_EXPORT_SCHEMA "csv" OP_EXPORT_SCHEMA_END
#define JSONL_SCHEMA OP_EXPORT_SCHEMA "jsonl" OP_EXPORT_SCHEMA_END

/* The name of the schema file that would describe this file; NULL. The other formats have their own types. */
static const char *find_schema_name(const char *path)
{
    if (type_length(pf_path_name(path), "csv") > 0)
        return CSV_SCHEMA;
    return type_length(pf_path_name(path), "jsonl") > 0 ? JSONL_SCHEMA : NULL;
}

static bool is_schema_file(const char *path)
{
    return strcmp(pf_path_name(path), CSV_SCHEMA) == 0 || strcmp(pf_path_name(path), JSONL_SCHEMA) == 0;
}

static size_t count_inputs(const imp_job *job)
{
    return job->inputs.length / sizeof(co_load_input);
}

static co_load_input *input_at(const imp_job *job, size_t number)
{
    return (co_load_input *)(void *)job->inputs.data + number;
}

static bool share_directory(const char *a, const char *b)
{
    const size_t length = (size_t)(pf_path_name(a) - a);
    return pf_path_name(b) == b + length && strncmp(a, b, length) == 0;
}

/* Appends the schema file that lies beside an input, unless it is an input already. It gets a type, which distinguishes it
 * from the one that imp_open_export applies. */
static sluice_status add_schema_beside(imp_job *job, const char *file, const char *type, sluice_error *err)
{
    const char *path = imp_format(job, "%.*s%s", (int)(pf_path_name(file) - file), file, find_schema_name(file));
    bool found = false;

    PF_TRY(find_file(job, path, &found, err));
    for (size_t i = 0; found && i < count_inputs(job); i++)
        found = strcmp(input_at(job, i)->path, path) != 0;
    if (!found)
        return SLUICE_OK;
    const co_load_input schema = {type[0] ? type : "Schema", .path = path};
    return pf_buffer_append(&job->inputs, &schema, sizeof schema, err);
}

/* Each look at S3 is a request, so there it looks only in the first directory of each type. */
static sluice_status add_schemas(imp_job *job, sluice_error *err)
{
    co_load_input last = {"", .path = NULL};

    for (size_t i = 0, count = count_inputs(job); i < count; i++) {
        const co_load_input input = *input_at(job, i);
        const char *schema = find_schema_name(input.path);
        if (!schema)
            continue;
        const bool has_last_format = last.path && strcmp(find_schema_name(last.path), schema) == 0;
        if (has_last_format && share_directory(last.path, input.path))
            continue;
        if (has_last_format && pf_is_s3_url(input.path) && strcmp(last.type, input.type) == 0)
            continue;
        PF_TRY(add_schema_beside(job, input.path, input.type, err));
        last = input;
    }
    return imp_fetch_inputs(job, err);
}

/* The type of a schema file that has this stem as its file's name; NULL. */
static const st_node *find_listed_type(const st_node *schema, const char *stem)
{
    char substitute[OP_EXPORT_STEM_MAX];

    for (int edges = 0; edges < 2; edges++)
        IMP_EACH (const st_node, type, op_member_first(schema, edges ? "edges" : "nodes")) {
            const char *name = type->name;
            if (name && strchr(stem, '=') && strcmp(name, stem) != 0) {
                op_export_substitute(name, substitute);
                name = substitute;
            }
            if (name && strcmp(name, stem) == 0)
                return type;
        }
    return NULL;
}

static sluice_status take_types(imp_job *job, const st_node *schema, const st_node *type, co_load_input *input,
                                sluice_error *err)
{
    const st_node *first = op_member_first(type, "properties");
    co_load_exported *exported;
    size_t count = 0;

    IMP_EACH (const st_node, property, first)
        count++;
    IMP_NEW(job, exported, 1);
    IMP_NEW(job, exported->names, count + 1);
    IMP_NEW(job, exported->types, count + 1);
    exported->has_points = op_member_bool(schema, "points");
    IMP_EACH (const st_node, property, first) {
        const char *text = property->kind == ST_NODE_STRING ? property->text : op_member_text(property, "type");
        if (!text || !property->name || st_hidden_find(property->name))
            continue;
        if (st_type_parse(imp_format(job, "%.*s", (int)strcspn(text, "?"), text), &exported->types[exported->count]))
            exported->names[exported->count++] = imp_format(job, "%s", property->name);
    }
    input->exported = exported;
    return SLUICE_OK;
}

st_type imp_find_exported_type(const imp_table *table, uint32_t column)
{
    const co_load_exported *exported = table->given.exported;

    for (uint32_t i = 0; exported && i < exported->count; i++)
        if (strcmp(exported->names[i], table->columns[column].heading) == 0)
            return exported->types[i];
    return WK_UNTYPED;
}

static sluice_status describe_input(imp_job *job, const co_load_input *file, const st_node *schema,
                                    co_load_input *input, sluice_error *err)
{
    const char *name = pf_path_name(input->path), *wanted = find_schema_name(name);

    if (!wanted || strcmp(wanted, pf_path_name(file->path)) != 0 || !share_directory(file->path, input->path))
        return SLUICE_OK;
    const bool is_csv = strcmp(wanted, CSV_SCHEMA) == 0;
    const char *stem = imp_format(job, "%.*s", (int)type_length(name, is_csv ? "csv" : "jsonl"), name);
    const st_node *type = find_listed_type(schema, stem);
    if (is_csv && (type || strchr(stem, '='))) {
        input->is_exported = true;
        input->has_text_marks = op_member_bool(schema, OP_EXPORT_TEXT_MARKS);
    }
    return type ? take_types(job, schema, type, input, err) : SLUICE_OK;
}

static sluice_status apply_declaration(imp_job *job, const co_load_input *file, sluice_error *err)
{
    pf_buffer text = {0};
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    sluice_status status;

    PF_GOTO(status, done, read_text(file, &text, err));
    status = st_tree_parse((const char *)text.data, text.length, ST_SCHEMA_VALUES_MAX, &tree, &problem, &line, err);
    if (status != SLUICE_OK && problem)
        (void)pf_fail_private(err, status, "the schema file is not valid JSON", "%s:%llu: not valid JSON: %s",
                              file->path, (unsigned long long)line, problem);
    if (status != SLUICE_OK)
        goto done;
    for (size_t i = 0; i < count_inputs(job); i++)
        PF_GOTO(status, done, describe_input(job, file, st_tree_root(tree), input_at(job, i), err));
done:
    st_tree_free(tree);
    pf_buffer_free(&text);
    return status;
}

sluice_status imp_find_text_marks(imp_job *job, sluice_error *err)
{
    size_t kept = 0;

    if (!job->call->hosted)
        PF_TRY(add_schemas(job, err));
    for (size_t i = 0; i < count_inputs(job); i++)
        if (is_schema_file(input_at(job, i)->path))
            PF_TRY(apply_declaration(job, input_at(job, i), err));
    for (size_t i = 0; i < count_inputs(job); i++)
        if (!input_at(job, i)->type[0] || !is_schema_file(input_at(job, i)->path))
            *input_at(job, kept++) = *input_at(job, i);
    job->inputs.length = kept * sizeof(co_load_input);
    job->options.inputs = (const void *)job->inputs.data;
    job->options.input_count = (uint32_t)kept;
    return SLUICE_OK;
}

sluice_status imp_add_mark_declarations(imp_job *job, sluice_error *err)
{
    for (size_t i = 0, count = count_inputs(job); i < count; i++)
        if (input_at(job, i)->is_exported || input_at(job, i)->exported)
            PF_TRY(add_schema_beside(job, input_at(job, i)->path, input_at(job, i)->type, err));
    return imp_fetch_inputs(job, err);
}

/* ---- the plan ---- */

static void put_graphml_mapping(imp_job *job, st_json *json, const st_type_def *type)
{
    op_put_object(json, "where");
    op_put_text(json, "~label", type->name);
    st_json_object_end(json);
    op_put_object(json, "columns");
    if (type->edge) {
        op_put_text(json, "from", "~from");
        op_put_text(json, "to", "~to");
    } else if (!type->key_count) {
        op_put_text(json, "_row_id", "~id");
    }
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *p = &type->properties[i];
        const char *heading = p->name;
        if (p->nullable && p->default_value.present) /* GraphML omits a null */
            heading = imp_format(job, "%s:%s{empty:null}", p->name, st_type_name(p->type));
        op_put_text(json, heading, imp_format(job, "data.%s", p->name));
    }
    st_json_object_end(json);
}

/* Marks the types that it fills. */
static void put_input(imp_job *job, st_json *json, const st_schema *schema, imp_table *table, bool *filled)
{
    table->envelope = table->converted;
    table->dialect.allow_nul = true; /* a statement can store U+0000 */
    st_json_object(json);
    imp_plan_put_options(json, table);
    if (table->converted)
        op_put_json(json, "ignore", "[\"~id\"]");
    op_put_array(json, "mappings");
    for (uint32_t i = 0; i < schema->type_count; i++) {
        if (!table->converted && strcmp(table->given.type, schema->types[i].name) != 0)
            continue;
        filled[i] = true;
        st_json_object(json);
        op_put_text(json, "type", schema->types[i].name);
        if (table->converted)
            put_graphml_mapping(job, json, &schema->types[i]);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    st_json_object_end(json);
    op_on_info(job->call, imp_format(job, "%s: %s, with its own schema", table->given.path, table->dialect.format));
}

sluice_status imp_export_plan(imp_job *job, bool *ret_planned, sluice_error *err)
{
    const st_schema *schema = job->exported;
    bool filled[ST_SCHEMA_TYPES_MAX] = {0};
    st_json json;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        if (table->schema &&
            (job->table_count > 1 || table->given.type[0] || (!job->schema_only && imp_has_inference_flag(job))))
            return imp_fail(table, 0, SLUICE_USAGE, "import it alone, without TYPE= or flags of inference", err,
                            "this export has its own schema");
        schema = table->schema ? table->schema : schema;
    }
    if (!(*ret_planned = schema != NULL))
        return SLUICE_OK;
    imp_plan_begin(job, &json);
    for (uint32_t i = 0; i < job->table_count; i++)
        put_input(job, &json, schema, &job->tables[i], filled);
    st_json_array_end(&json);
    op_put_object(&json, "schema");
    if (imp_option(job, "open")->given && !schema->open)
        op_put_bool(&json, "open", true);
    if (imp_option(job, "shared-types")->given)
        op_put_bool(&json, "shared_types", true);
    st_schema_show_head(&json, schema);
    for (int edges = 0; edges < 2; edges++) {
        op_put_object(&json, edges ? "edges" : "nodes");
        for (uint32_t i = 0; i < schema->type_count; i++)
            if (schema->types[i].edge == edges && filled[i])
                st_schema_show_type(&json, schema, &schema->types[i], &job->key);
            else if (schema->types[i].edge == edges)
                op_warn(job->call, OP_WARN_FILE_SKIPPED, "the export's type %s is skipped: its file is no input",
                        schema->types[i].name);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    st_json_object_end(&json);
    return job->arena.failed ? pf_fail_memory(err) : st_json_end(&json, true, err);
}
