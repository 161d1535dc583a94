/*
 * What a skipping load tells its user: the rows left out, in order of the input, in the rejects file or to whoever
 * asked to be told, and the inputs of which nothing is left.
 *
 * The leader leaves all of it in the attempt's folder before it arms its write, under the id that the commit will
 * have. So the answer is that of the plan that was published, whoever published it. The rejects file is opened before
 * any work and has its name only once it is whole.
 */
#include "adapters/load/load_checks.h"
#include "platform/number_map.h"
#include "store/format/json.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COPY_PIECE ((size_t)1 << 20)

/* ---- the outcome, as a note ---- */

sluice_status load_outcome_put(const load_spec *spec, const wk_spool *spool, const pf_id *commit,
                               const load_outcome *inputs, sluice_error *err)
{
    char name[PF_ID_TEXT];

    pf_id_text(commit, name);
    return co_note_put(spool, name, 0, inputs, spec->input_count * sizeof *inputs, NULL, err);
}

sluice_status load_outcome_get(const load_spec *spec, const wk_spool *spool, const pf_id *commit,
                               load_outcome **ret_inputs, sluice_error *err)
{
    char name[PF_ID_TEXT];
    bool found = false;

    pf_id_text(commit, name);
    PF_TRY(PF_NEW(*ret_inputs, spec->input_count, err));
    sluice_status status =
        co_note_get(spool, name, 0, *ret_inputs, spec->input_count * sizeof **ret_inputs, &found, err);
    if (status != SLUICE_OK || !found) {
        free(*ret_inputs);
        *ret_inputs = NULL;
    }
    return status;
}

/* ---- the rejects file ---- */

sluice_status load_rejects_open(const load_spec *spec, pf_output **ret_output, sluice_error *err)
{
    const char *path = spec->options->rejects_path;
    sluice_error error;

    *ret_output = NULL;
    if (path == NULL)
        return SLUICE_OK;
    if (strcmp(path, "-") == 0)
        return pf_fail(err, SLUICE_USAGE,
                       "--rejects needs a file; without it, bad rows are reported on standard error");
    for (uint32_t i = 0; i < spec->input_count; i++)
        if (spec->inputs[i].file ? pf_input_is_file(spec->inputs[i].file, path)
                                 : pf_path_is_input(path, spec->inputs[i].path))
            return pf_fail_private(err, SLUICE_USAGE, "the rejects file is also an input",
                                   "--rejects %s: this file is also an input", path);
    if (pf_path_is_inside(path, spec->options->graph_path))
        return pf_fail_private(err, SLUICE_USAGE, "the rejects file is inside the graph",
                               "--rejects %s: this is inside the graph's directory", path);
    if (pf_output_open(path, PF_OUTPUT_SWAP, ret_output, &error) == SLUICE_OK)
        return SLUICE_OK;
    /* Whatever stands in the way: nothing was done yet, and another name helps. */
    return pf_fail_private(err, SLUICE_USAGE, "cannot create the rejects file", "--rejects: %s", error.text);
}

static sluice_status copy_lines(pf_file *from, pf_output *output, sluice_error *err)
{
    uint8_t *piece = malloc(COPY_PIECE);
    uint64_t at = 0;
    size_t got = 0;
    sluice_status status = SLUICE_OK;

    if (piece == NULL)
        return pf_fail_memory(err);
    do {
        PF_GOTO(status, done, pf_read(from, at, piece, COPY_PIECE, &got, err));
        PF_GOTO(status, done, pf_output_write(output, piece, got, err));
        at += got;
    } while (got > 0);
done:
    free(piece);
    return status;
}

static sluice_status say_line(const co_load_options *options, const char *line, size_t length, sluice_error *err)
{
    cJSON *document = NULL;
    const char *file = NULL, *code = NULL, *message = NULL;
    const cJSON *number;
    sluice_status status;

    PF_TRY(st_json_parse(line, length, &document, err));
    number = st_json_field(document, "line");
    PF_GOTO(status, done, st_json_get_text(document, "file", &file, err));
    PF_GOTO(status, done, st_json_get_text(document, "code", &code, err));
    PF_GOTO(status, done, st_json_get_text(document, "message", &message, err));
    options->reject(options->reject_context, file, cJSON_IsNumber(number) ? (uint64_t)number->valuedouble : 0, code,
                    message);
done:
    st_json_free(document);
    return status;
}

/* Lines without the records: some hundred bytes each. */
static sluice_status say_lines(pf_file *from, const co_load_options *options, sluice_error *err)
{
    pf_buffer buffer = {0};
    uint64_t at = 0;
    size_t got = 0;
    sluice_status status = SLUICE_OK;

    do {
        PF_GOTO(status, done, pf_buffer_reserve(&buffer, COPY_PIECE, err));
        PF_GOTO(status, done, pf_read(from, at, buffer.data + buffer.length, COPY_PIECE, &got, err));
        at += got;
        buffer.length += got;
        size_t begin = 0;
        for (const uint8_t *end; (end = memchr(buffer.data + begin, '\n', buffer.length - begin)) != NULL;) {
            size_t next = (size_t)(end - buffer.data) + 1;
            PF_GOTO(status, done, say_line(options, (const char *)buffer.data + begin, next - begin, err));
            begin = next;
        }
        memmove(buffer.data, buffer.data + begin, buffer.length - begin);
        buffer.length -= begin;
    } while (got > 0);
done:
    pf_buffer_free(&buffer);
    return status;
}

static sluice_status tell_item(const wk_spool *spool, uint32_t plan, uint32_t item, const co_load_options *options,
                               pf_output *output, sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
    pf_file *file = NULL;
    sluice_error error;

    co_result_name_in(plan, &load_rejects_phase, item, name);
    wk_spool_path(spool, name, path);
    sluice_status status = pf_open(spool->volume, path, PF_READ, &file, &error);
    if (status == SLUICE_NOT_FOUND) /* nothing was left out of this chunk */
        return SLUICE_OK;
    if (status != SLUICE_OK) {
        if (err)
            *err = error;
        return status;
    }
    if (output)
        status = copy_lines(file, output, err);
    else if (options->reject)
        status = say_lines(file, options, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

/* ---- the whole of it ---- */

/* The first input of a file gets the outcomes of all its inputs. */
static sluice_status sum_by_file(const load_spec *spec, load_outcome *inputs, sluice_error *err)
{
    pf_number_map files = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < spec->input_count && status == SLUICE_OK; i++) {
        const size_t at = pf_number_map_find(&files, (uintptr_t)spec->inputs[i].path);
        if (at == PF_NO_POSITION) {
            status = pf_number_map_add(&files, (uintptr_t)spec->inputs[i].path, i, err);
            continue;
        }
        const uint64_t rows = inputs[at].rows + inputs[i].rows, rejected = inputs[at].rejected + inputs[i].rejected;
        const bool repeats = inputs[at].repeats || inputs[i].repeats;
        if (inputs[i].rejected > 0 && (inputs[at].rejected == 0 || inputs[i].line < inputs[at].line))
            inputs[at] = inputs[i];
        inputs[at].rows = rows;
        inputs[at].repeats = repeats;
        inputs[at].rejected = rejected;
        inputs[i].rejected = 0;
    }
    pf_number_map_free(&files);
    return status;
}

static uint64_t hash_given_name(const load_spec *spec, uint32_t input)
{
    const char *label = spec->parts ? NULL : spec->options->inputs[input].given_name;
    const char *name = label ? label : spec->inputs[input].type;
    return pf_xxh64_of(name, strlen(name));
}

/* A small part may well have only bad rows. So each input of a load in parts counts as having rows if any of its name has. */
static sluice_status share_rows_by_name(const load_spec *spec, load_outcome *inputs, sluice_error *err)
{
    pf_number_map loaded = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < spec->input_count && status == SLUICE_OK; i++)
        if (inputs[i].rows > 0 && pf_number_map_find(&loaded, hash_given_name(spec, i)) == PF_NO_POSITION)
            status = pf_number_map_add(&loaded, hash_given_name(spec, i), i, err);
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const size_t other = pf_number_map_find(&loaded, hash_given_name(spec, i));
        if (other != PF_NO_POSITION)
            inputs[i].rows = inputs[other].rows;
    }
    pf_number_map_free(&loaded);
    return status;
}

static sluice_status note_bare(const load_spec *spec, load_outcome *inputs, co_load_result *result, sluice_error *err)
{
    if (spec->parts || spec->options->inputs_are_parts)
        PF_TRY(share_rows_by_name(spec, inputs, err));
    if (load_splits_files(spec))
        PF_TRY(sum_by_file(spec, inputs, err));
    PF_TRY(PF_NEW(result->bare, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const load_outcome *input = &inputs[i];
        if (input->rows > 0 || input->rejected == 0 || input->repeats)
            continue;
        if (spec->options->moved_count > 0 && spec->options->inputs[i].is_link) /* it has only the edges that change */
            continue;
        struct co_load_bare *bare = &result->bare[result->bare_count++];
        bare->rejected = input->rejected;
        bare->line = input->line;
        bare->path = load_locate(spec, i, &bare->line);
        (void)snprintf(bare->text, sizeof bare->text, "%s", input->text);
    }
    return SLUICE_OK;
}

sluice_status load_find_bare(const load_spec *spec, const wk_spool *spool, const pf_id *commit, co_load_result *result,
                             sluice_error *err)
{
    load_outcome *inputs = NULL;

    PF_TRY(load_outcome_get(spec, spool, commit, &inputs, err));
    const sluice_status status = inputs ? note_bare(spec, inputs, result, err) : SLUICE_OK;
    free(inputs);
    return status;
}

sluice_status load_rejects_tell(const load_spec *spec, const wk_spool *spool, const pf_id *commit, pf_output *output,
                                co_load_result *result, sluice_error *err)
{
    load_outcome *inputs = NULL;
    sluice_status status;

    PF_GOTO(status, done, load_outcome_get(spec, spool, commit, &inputs, err));
    if (!inputs) { /* another run's, whose attempt is over */
        PF_ASSERT(result->receipt.repeated);
        result->unlisted = true;
        pf_output_discard(output);
        return SLUICE_OK;
    }
    result->rejected = 0;
    for (uint32_t i = 0; i < spec->input_count; i++)
        result->rejected += inputs[i].rejected;
    for (const load_outcome *input = inputs; result->rejected > 0 && input < inputs + spec->input_count; input++)
        for (uint32_t c = 0; c < input->items; c++)
            PF_GOTO(status, done, tell_item(spool, input->plan, input->first_item + c, spec->options, output, err));
done:
    free(inputs);
    if (status == SLUICE_OK)
        status = pf_output_close(output, true, err);
    else
        pf_output_discard(output);
    return status;
}
