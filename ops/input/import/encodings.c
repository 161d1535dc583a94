/*
 * `--encoding INPUT=NAME`: finds the inputs that each such argument names. INPUT is a path, the end of one, or a type. If
 * several arguments name an input, the most specific one wins.
 */
#include "ops/input/import/import.h"
#include "platform/files/path.h"

typedef enum closeness { UNRELATED, SAME_TYPE, SAME_FILE_NAME, SAME_PATH } closeness;

/* Are the last components of `path` those of `tail`? */
static bool ends_with_path(const char *path, const char *tail)
{
    const size_t length = strlen(path), tail_length = strlen(tail);
    return length > tail_length && path[length - tail_length - 1] == '/' &&
           strcmp(path + length - tail_length, tail) == 0;
}

static closeness compare_name(imp_job *job, const co_load_input *input, const char *name)
{
    if (strcmp(pf_input_name_of(input->path), pf_input_name_of(name)) == 0) /* a host gets the shown name */
        return SAME_PATH;
    /* A client may have sent the host only the file's name. */
    if (ends_with_path(input->path, name) || (job->call->hosted && ends_with_path(name, input->path)))
        return SAME_FILE_NAME;
    const char *type = input->type[0] ? input->type : imp_file_stem(job, input->path);
    return strcmp(type, name) == 0 ? SAME_TYPE : UNRELATED;
}

/* The INPUT of an argument; NULL if it has none. A path may contain "=", but the name of an encoding does not. */
static const char *input_name_of(imp_job *job, const char *word)
{
    const char *equals = strrchr(word, '=');
    char *name = equals ? pf_arena_copy(&job->arena, word, (size_t)(equals - word)) : NULL;

    if (name)
        pf_path_use_slashes(name);
    return name;
}

sluice_status imp_assign_encodings(imp_job *job, bool has_all_inputs, sluice_error *err)
{
    const op_value *words = imp_option(job, "encoding");
    co_load_input *inputs = (void *)job->inputs.data;
    const size_t count = job->inputs.length / sizeof *inputs;
    closeness *closest;

    if (words->number == 0 || count == 0)
        return SLUICE_OK;
    IMP_NEW(job, closest, count);
    for (uint64_t w = 0; w < words->number; w++) {
        const char *name = input_name_of(job, words->items[w]);
        bool is_used = false;
        for (size_t i = 0; name && i < count; i++) {
            const closeness found = compare_name(job, &inputs[i], name);
            is_used |= found != UNRELATED;
            if (found != UNRELATED && found >= closest[i]) {
                closest[i] = found;
                inputs[i].encoding = strrchr(words->items[w], '=') + 1;
            }
        }
        if (name && !is_used && has_all_inputs)
            return pf_fail_private(err, SLUICE_USAGE, "--encoding names no input",
                                   "--encoding: \"%s\" is neither the type nor the file of an input, such as \"%s\"",
                                   name, inputs[0].path);
    }
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

void imp_note_retry(imp_job *job)
{
    bool has_committed = false;
    pf_sha256 request;

    /* The load looks for the receipt again, and reports a failure to read it. */
    if (job->graph && imp_option(job, "op-id")->given &&
        load_find_request(job->graph, &job->options, &has_committed, &request, NULL) == SLUICE_OK)
        job->options.dialect.is_retry = has_committed;
}

wk_dialect imp_stated_dialect(const imp_job *job, const co_load_input *input)
{
    wk_dialect stated = job->options.dialect;

    if (input->encoding)
        stated.encoding = input->encoding;
    return stated;
}
