/*
 * From the paths of a request to the files that it reads (docs/reference/file-formats.md). Each file is
 * read once for each type, and every file that is found but not read is named.
 *
 * python/sluice/_paths.py repeats these rules for clients that lack the library; tests/python/test_paths.py compares them.
 */
#include "ops/write/inputs.h"
#include "ops/input/import/survey.h"
#include "platform/array.h"
#include "platform/files/path.h"
#include "platform/files/pattern.h"
#include "store/labels/source.h"
#include "worker/ingest/unpack.h"

#define DATA_EXTENSIONS     ".csv .tsv .jsonl .ndjson .parquet .pq .arrow .arrows .feather .ipc .gz .zst"
#define OTHER_EXTENSIONS    ".md .rst .pdf .html .png .jpg .svg .py .sh .ipynb .sql .cypher .yml .yaml .crc"
#define LEFTOVER_EXTENSIONS ".bak .tmp .orig .old .swp .crdownload"

typedef struct candidate {
    co_load_input input;
    pf_found found;
    const char *type;    /* as given, or the name that an import starts from */
    const char *columns; /* its directories named COLUMN=VALUE, the innermost first */
    size_t position;
    int64_t modified_ns; /* of a local file that was compared with its namesake; else 0 */
    const char *skipped; /* the reason; NULL: it is read */
    bool is_stated;      /* the request has spelled out both its path and its type */
} candidate;

typedef struct listing {
    imp_job *job;
    const co_load_input *given; /* the argument at hand */
    char *argument;             /* its path, with slashes like those that are found */
    PF_ARRAY(candidate) files;
} listing;

static bool has_extension(const char *path, const char *extensions)
{
    const char *dot = strrchr(pf_path_name(path), '.');
    return dot && wk_is_one_of(dot, strlen(dot), extensions);
}

static bool is_auxiliary(const imp_job *job, const char *path)
{
    static const char *const outputs[] = {"plan", "plan-out", "schema-out", "rejects"};
    const char *name = pf_path_name(path);

    for (size_t i = 0; i < sizeof outputs / sizeof *outputs; i++)
        if (imp_option(job, outputs[i])->given && pf_path_is_input(imp_option(job, outputs[i])->text, path))
            return true;
    return !has_extension(name, DATA_EXTENSIONS) &&
           (wk_is_one_of(name, strcspn(name, ".-"), "readme license licence copying notice makefile schema") ||
            has_extension(name, OTHER_EXTENSIONS) || wk_is_one_of(name, strlen(name), "desktop.ini thumbs.db"));
}

/* Excel and Word keep ~$NAME beside a file that is open. */
static bool is_leftover(const char *path)
{
    const char *name = pf_path_name(path), *last = *name ? name + strlen(name) - 1 : name;
    return *last == '~' || (*name == '#' && *last == '#') || strncmp(name, "~$", 2) == 0 ||
           has_extension(name, LEFTOVER_EXTENSIONS);
}

/* The directories named COLUMN=VALUE above a file, from the innermost on, and each with a slash after it. */
static const char *columns_of(imp_job *job, const char *path)
{
    const char *start = pf_path_name(path), *columns = "";

    for (const char *slash; (slash = pf_path_separator_before(path, start));) {
        start = pf_path_name_before(path, slash);
        const wk_name directory = {start, (size_t)(slash - start)};
        if (imp_equals(directory, "..")) /* the file need not lie below the directories before it */
            break;
        if (memchr(start, '=', directory.length))
            columns = imp_format(job, "%s%.*s/", columns, (int)directory.length, start);
    }
    return columns;
}

static sluice_status add_file(void *context, const pf_found *found, sluice_error *err)
{
    listing *list = context;
    imp_job *job = list->job;
    const char *argument = list->argument, *path = imp_format(job, "%s", found->path);
    const bool searched = strcmp(path, argument) != 0;
    candidate file = {*list->given, *found, .columns = columns_of(job, path), .position = list->files.count};

    if (found->repeated) {
        op_warn_of_input(job->call, OP_WARN_FILE_SKIPPED, path, "skipped, another path leads to this directory");
        return SLUICE_OK;
    }
    if (searched && strcmp(pf_path_name(path), "_SUCCESS") == 0) /* Spark's marker, which has no content */
        return SLUICE_OK;
    if (found->listed && is_auxiliary(job, path)) {
        if (file.input.type[0])
            op_warn_of_input(job->call, OP_WARN_FILE_SKIPPED, path, "skipped, not a data file");
        else /* a published data set is expected to have some */
            op_on_info(job->call, imp_format(job, "%s: skipped, not a data file", path));
        return SLUICE_OK;
    }
    file.is_stated = !searched && file.input.type[0];
    job->lists_directory |= found->listed && !file.input.type[0];
    size_t named = strlen(argument); /* the part of the path that the user spelled out */
    if (strncmp(path, argument, named) != 0 && strpbrk(argument, PF_WILDCARDS))
        named = (size_t)(pf_path_name_before(argument, strpbrk(argument, PF_WILDCARDS "\\")) - argument);
    file.input.path = file.found.path = path;
    file.type = file.input.type[0] ? file.input.type : imp_file_stem(job, path);
    PF_TRY(imp_list_partitions(job, &file.input, strnlen(path, named), err));
    return PF_ARRAY_PUSH(&list->files, err, file);
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const candidate *)a)->found.path, ((const candidate *)b)->found.path);
}

/* Among the files of one argument. An argument that stands only for leftovers, such as *.bak, asks for them. */
static void skip_leftovers(imp_job *job, candidate *files, size_t count)
{
    bool has_data = false;

    for (size_t i = 0; i < count; i++)
        has_data |= !is_leftover(files[i].found.path);
    for (candidate *file = files; file < files + count; file++) {
        const char *path = file->found.path;
        if (is_leftover(path) && has_data)
            file->skipped = "a backup or temporary file";
        else if (is_leftover(path) && file->found.listed)
            op_warn_of_input(job->call, OP_WARN_FILES_OVERLAP, path,
                             "read, although it may be a backup or temporary file");
    }
}

/* ---- compressed copies ---- */

/* What NAME.gz or NAME.zst may be a copy of, in the order of preference. */
static const struct original_form {
    const char *suffix;
    wk_packing packing;
} original_forms[] = {{"", WK_PACKING_NONE}, {".gz", WK_PACKING_GZIP}};

typedef struct namesakes {
    candidate *files[2]; /* the possible copy, and its original */
    wk_packing packings[2];
} namesakes;
typedef PF_ARRAY(namesakes) namesakes_list;

typedef struct comparand {
    const imp_job *job;
    pf_input *input;
    uint64_t taken;
} comparand;

static sluice_status find_namesakes(imp_job *job, candidate *files, size_t count, namesakes_list *pairs,
                                    sluice_error *err)
{
    for (candidate *file = files; file < files + count; file++) {
        const char *path = file->found.path;
        if (file->skipped || !has_extension(path, ".gz .zst"))
            continue;
        const wk_packing packing = has_extension(path, ".gz") ? WK_PACKING_GZIP : WK_PACKING_ZSTD;
        for (size_t i = 0; i < sizeof original_forms / sizeof *original_forms; i++) {
            const candidate key = {.found.path = imp_format(job, "%.*s%s", (int)(strrchr(path, '.') - path), path,
                                                            original_forms[i].suffix)};
            candidate *original = bsearch(&key, files, count, sizeof *files, by_path);
            if (original && original != file)
                PF_TRY(PF_ARRAY_PUSH(pairs, err, (namesakes){{file, original}, {packing, original_forms[i].packing}}));
        }
    }
    return SLUICE_OK;
}

/* Downloads the objects in parallel. The load reads the same copies, so none is downloaded twice. */
static sluice_status fetch_namesakes(imp_job *job, candidate *files, size_t count, const namesakes_list *pairs,
                                     sluice_error *err)
{
    bool *wanted;

    PF_ASSERT(job->inputs.length == 0);
    IMP_NEW(job, wanted, count);
    for (size_t i = 0; i < 2 * pairs->count; i++)
        wanted[pairs->items[i / 2].files[i % 2] - files] = true;
    for (size_t i = 0; i < count; i++)
        if (wanted[i])
            PF_TRY(pf_buffer_append(&job->inputs, &files[i].input, sizeof files[i].input, err));
    PF_TRY(imp_fetch_inputs(job, err));
    const co_load_input *fetched = (const void *)job->inputs.data;
    for (size_t i = 0; i < count; i++)
        if (wanted[i])
            files[i].input = *fetched++;
    job->inputs.length = 0;
    return SLUICE_OK;
}

static sluice_status take_bytes(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    comparand *side = context;

    PF_TRY(imp_check_in(side->job, err));
    PF_TRY(pf_input_read_at(side->input, side->taken, bytes, length, ret_got, err));
    side->taken += *ret_got;
    return SLUICE_OK;
}

/* Asks without opening the file, since the writer of a named pipe would notice that. */
static bool can_be_read_twice(const co_load_input *input)
{
    return input->scratch || pf_path_is_input(input->path, input->path);
}

static sluice_status compare_namesakes(const imp_job *job, const namesakes *pair, wk_likeness *ret_likeness,
                                       sluice_error *err)
{
    comparand sides[2] = {{.job = job}, {.job = job}};
    wk_flow flows[2];
    sluice_status status;

    *ret_likeness = WK_DIFFERENT;
    if (!can_be_read_twice(&pair->files[0]->input) || !can_be_read_twice(&pair->files[1]->input))
        return SLUICE_OK;
    for (int i = 0; i < 2; i++) {
        const co_load_input *file = &pair->files[i]->input;
        pf_input_identity identity = {0};
        PF_GOTO(status, done,
                file->scratch ? pf_scratch_input(file->scratch, file->path, &sides[i].input, err)
                              : pf_input_open(file->path, &sides[i].input, err));
        if (!file->scratch)
            PF_GOTO(status, done, pf_input_identify(sides[i].input, &identity, err));
        pair->files[i]->modified_ns = identity.modified_ns;
        flows[i] = (wk_flow){.context = &sides[i], .name = file->path, .take = take_bytes};
    }
    status = wk_unpack_compare(pair->packings, flows, ret_likeness, err);
done:
    pf_input_close(sides[0].input);
    pf_input_close(sides[1].input);
    return status;
}

/* A damaged file fails the listing, as it would fail the load: nothing shows that it has no other rows. A skipped
 * original is a leftover, or a copy of one that was compared before. */
static sluice_status skip_contained_namesakes(imp_job *job, const namesakes_list *pairs, sluice_error *err)
{
    for (size_t i = 0; i < pairs->count; i++) {
        candidate *file = pairs->items[i].files[0];
        const candidate *original = pairs->items[i].files[1];
        wk_likeness likeness = WK_DIFFERENT;
        if (original->skipped && is_leftover(original->found.path))
            file->skipped = original->skipped; /* a compressed backup is a backup, whatever it holds */
        if (file->skipped || original->skipped)
            continue;
        PF_TRY(compare_namesakes(job, &pairs->items[i], &likeness, err));
        if (likeness != WK_DIFFERENT)
            file->skipped =
                imp_format(job, "%s copy of %s", likeness == WK_SAME ? "a compressed" : "an older or truncated",
                           original->found.path);
    }
    return SLUICE_OK;
}

static void warn_of_namesakes(imp_job *job, const namesakes_list *pairs)
{
    for (size_t i = 0; i < pairs->count; i++) {
        const candidate *file = pairs->items[i].files[0], *original = pairs->items[i].files[1];
        if (!file->skipped && (i == 0 || pairs->items[i - 1].files[0] != file))
            op_warn_of_input(job->call, OP_WARN_FILES_OVERLAP, file->found.path,
                             imp_format(job, "read, since it is not a copy of %s", original->found.path));
    }
}

/* The last row of a key wins an upsert, and a compressed file is usually the older. So namesakes exchange their places until
 * NAME.zst is read first, then NAME.gz, and NAME last. Their times count only for a retry (op_retries_by_time). */
static void order_namesakes(op_call *call, const namesakes_list *pairs)
{
    for (bool exchanged = true; exchanged;) {
        exchanged = false;
        for (size_t i = 0; i < pairs->count; i++) {
            candidate *packed = pairs->items[i].files[0], *original = pairs->items[i].files[1];
            const size_t position = packed->position;
            if (packed->skipped || original->skipped)
                continue;
            if (!can_be_read_twice(&packed->input) || !can_be_read_twice(&original->input))
                continue; /* the writer of a pipe may rely on the order */
            const bool is_newer = packed->modified_ns > original->modified_ns;
            if (is_newer && call->namesakes == OP_NAMESAKES_BY_NAME)
                call->namesakes = OP_NAMESAKES_DIFFER;
            const bool goes_last = is_newer && call->namesakes == OP_NAMESAKES_BY_TIME;
            if (goes_last == (position > original->position))
                continue;
            packed->position = original->position;
            original->position = position;
            exchanged = true;
        }
    }
}

/* Among the files of one argument. The name alone proves nothing: after a rotation, NAME.gz has the older rows. */
static sluice_status skip_copies(imp_job *job, candidate *files, size_t count, sluice_error *err)
{
    namesakes_list pairs = {0};

    pf_items_sort(files, count, sizeof *files, by_path);
    sluice_status status = find_namesakes(job, files, count, &pairs, err);
    if (status == SLUICE_OK && pairs.count > 0)
        status = fetch_namesakes(job, files, count, &pairs, err);
    if (status == SLUICE_OK)
        status = skip_contained_namesakes(job, &pairs, err);
    if (status == SLUICE_OK) {
        warn_of_namesakes(job, &pairs);
        if (job->options.mode == CO_LOAD_UPSERT) /* the order is part of the digest that a retry must repeat */
            order_namesakes(job->call, &pairs);
    }
    PF_ARRAY_FREE(&pairs);
    return status;
}

/* ---- the list ---- */

static int by_position(const void *a, const void *b)
{
    const candidate *left = a, *right = b;
    return (left->position > right->position) - (left->position < right->position);
}

static int by_identity(const candidate *left, const candidate *right)
{
    return memcmp(left->found.id, right->found.id, sizeof left->found.id);
}

static int by_file(const candidate *left, const candidate *right)
{
    const int order = by_identity(left, right);
    return order ? order : strcmp(left->type, right->type);
}

/* The best path of a file comes first: one that supplies columns, and then one without links. */
static int by_preference(const void *a, const void *b)
{
    const candidate *left = a, *right = b;
    int order = by_file(left, right);

    order = order ? order : strcmp(right->columns, left->columns);
    order = order ? order : !left->input.remap.partitions - !right->input.remap.partitions;
    order = order ? order : left->found.linked - right->found.linked;
    return order ? order : by_position(a, b);
}

/* `DIRECTORY NAME=DIRECTORY/FILE` gives one file of the directory another name. The files are sorted by identity. */
static void skip_renamed(listing *list)
{
    candidate *files = list->files.items;

    for (size_t first = 0, end = 0; first < list->files.count; first = end) {
        const candidate *named = NULL;
        for (; end < list->files.count && by_identity(&files[first], &files[end]) == 0; end++)
            if (files[end].input.type[0])
                named = &files[end];
        for (candidate *file = files + first; named && file < files + end; file++)
            if (file->found.listed && !file->input.type[0] && file->found.id[1] != 0)
                file->skipped = imp_format(list->job, "already read as %s", named->input.type);
    }
}

/* One file in two partitions gives different rows, so it is read for each. A path that only lacks outer directories is a repeat. */
static void skip_repeats(listing *list)
{
    const candidate *kept = NULL;

    PF_ARRAY_SORT(&list->files, by_preference);
    skip_renamed(list);
    for (size_t i = 0; i < list->files.count; i++) {
        candidate *file = &list->files.items[i];
        if (file->skipped || file->found.id[1] == 0)
            continue;
        if (kept && by_file(kept, file) == 0 && strncmp(kept->columns, file->columns, strlen(file->columns)) == 0)
            file->skipped = imp_format(list->job, "already read as %s", kept->found.path);
        else
            kept = file;
    }
    PF_ARRAY_SORT(&list->files, by_position);
}

/* ---- one table in two formats ---- */

/* The extension of a file's format, without that of its compression; empty if it is none of a table. */
static wk_name find_format(const char *path)
{
    const char *name = pf_path_name(path), *end = name + strlen(name);

    if (has_extension(name, ".gz .zst"))
        end = strrchr(name, '.');
    const char *dot = end;
    while (dot > name && *--dot != '.') {
    }
    if (!wk_is_one_of(dot, (size_t)(end - dot), DATA_EXTENSIONS " .json"))
        return (wk_name){end, 0};
    return (wk_name){dot, (size_t)(end - dot)};
}

static bool differ_only_in_format(const candidate *a, const candidate *b)
{
    const wk_name first = find_format(a->found.path), second = find_format(b->found.path);
    const size_t length = (size_t)(first.text - a->found.path);

    if (first.length == 0 || second.length == 0 || strcmp(a->input.type, b->input.type) != 0)
        return false;
    if (second.text != b->found.path + length || memcmp(a->found.path, b->found.path, length) != 0)
        return false;
    return first.length != second.length || memcmp(first.text, second.text, first.length) != 0;
}

/* Such files are neighbors, since a search and a shell both sort by name. */
static void warn_of_other_formats(const listing *list)
{
    const candidate *previous = NULL;

    for (size_t i = 0; i < list->files.count; i++) {
        const candidate *file = &list->files.items[i];
        if (file->skipped || file->is_stated || !file->found.path)
            continue;
        if (previous && differ_only_in_format(previous, file))
            op_warn_of_input(
                list->job->call, OP_WARN_FILES_OVERLAP, file->found.path,
                imp_format(list->job, "read, although it may hold the same rows as %s", previous->found.path));
        previous = file;
    }
}

/* Adds the hidden files of an export, if the first argument is one. */
static sluice_status add_export(listing *list, sluice_error *err)
{
    pf_buffer *inputs = &list->job->inputs;

    PF_ARRAY_SORT(&list->files, by_position);
    for (size_t i = 0; i < list->files.count; i++)
        if (!list->files.items[i].skipped)
            PF_TRY(pf_buffer_append(inputs, &list->files.items[i].input, sizeof(co_load_input), err));
    PF_TRY(imp_list_export(list->job, list->given, err));
    const co_load_input *files = (const void *)inputs->data;
    for (size_t i = 0, taken = 0; taken < inputs->length / sizeof *files; i++) {
        if (i == list->files.count)
            PF_TRY(PF_ARRAY_PUSH(&list->files, err, (candidate){.type = "", .columns = "", .position = i}));
        if (!list->files.items[i].skipped)
            list->files.items[i].input = files[taken++]; /* an object may have its copy now */
    }
    inputs->length = 0;
    return SLUICE_OK;
}

const char *imp_without_type_prefix(const char *name)
{
    return strncmp(name, ST_TYPE_PREFIX, strlen(ST_TYPE_PREFIX)) == 0 ? name + strlen(ST_TYPE_PREFIX) : name;
}

bool imp_is_label_name(const char *name)
{
    return name[name[0] == '['] == ':';
}

static sluice_status list_files(listing *list, bool expand, bool untyped, sluice_error *err)
{
    imp_job *job = list->job;

    for (uint32_t i = 0; i < job->options.input_count; i++) {
        const co_load_input *given = list->given = &job->options.inputs[i];
        const size_t before = list->files.count;
        const char *name = imp_without_type_prefix(given->type);
        if ((untyped || job->schema_only) && given->type[0] && !imp_is_label_name(given->type) &&
            !st_name_is_valid(name, strlen(name), false))
            return pf_fail_private(err, SLUICE_INVALID_NAME, "invalid type name", "\"%s\" is not a valid type name",
                                   given->type);
        if (!(list->argument = pf_arena_copy(&job->arena, given->path, strlen(given->path))))
            return pf_fail_memory(err);
        pf_path_use_slashes(list->argument);
        PF_TRY(expand && !given->scratch ? imp_expand(job, given->path, add_file, list, err)
                                         : add_file(list, &(pf_found){.path = given->path}, err));
        if (list->files.count > before) {
            skip_leftovers(job, list->files.items + before, list->files.count - before);
            PF_TRY(skip_copies(job, list->files.items + before, list->files.count - before, err));
        }
        if (expand && untyped && i == 0)
            PF_TRY(add_export(list, err));
        if (list->files.count == before)
            return pf_fail_private(err, SLUICE_USAGE, "a directory has no data files", "%s has no data files",
                                   given->path);
    }
    skip_repeats(list);
    warn_of_other_formats(list);
    for (size_t i = 0; i < list->files.count; i++) {
        const candidate *file = &list->files.items[i];
        if (file->skipped)
            op_warn_of_input(job->call, OP_WARN_FILE_SKIPPED, file->found.path,
                             imp_format(job, "skipped, %s", file->skipped));
        else
            PF_TRY(pf_buffer_append(&job->inputs, &file->input, sizeof file->input, err));
    }
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status imp_list_inputs(imp_job *job, bool expand, bool untyped, sluice_error *err)
{
    listing list = {.job = job};

    PF_TRY(op_read_inputs(job->call, untyped, &job->options, &job->request, err));
    const sluice_status status = list_files(&list, expand, untyped, err);
    PF_ARRAY_FREE(&list.files);
    PF_TRY(status);
    if (expand && (job->as_loaded || !job->schema_only)) /* a schema does not depend on which rows are current */
        PF_TRY(imp_refuse_table_formats(job, err));
    job->options.inputs = (const void *)job->inputs.data;
    job->options.input_count = (uint32_t)(job->inputs.length / sizeof(co_load_input));
    if (expand)
        PF_TRY(imp_detect_exported_tables(job, err));
    PF_TRY(imp_check_partitions(job, err));
    PF_TRY(imp_fetch_inputs(job, err));
    PF_TRY(imp_find_text_marks(job, err));
    for (uint32_t i = 0; i < job->options.input_count && job->call->namesakes == OP_NAMESAKES_DIFFER; i++)
        if (!can_be_read_twice(&job->options.inputs[i])) /* so the call cannot run again */
            job->call->namesakes = OP_NAMESAKES_BY_NAME;
    return SLUICE_OK;
}
