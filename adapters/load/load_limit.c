/* See load_limit.h. */
#include "adapters/load/load_limit.h"
#include "adapters/load/load_carried.h"
#include "platform/reason.h"
#include "store/schema/labels.h"
#include <inttypes.h>

#define SMALL_LOSS 10u /* rows that the default limit always allows */

static bool overwrites(const co_load_options *options)
{
    return options->mode == CO_LOAD_OVERWRITE || options->overwrites;
}

static const char *name_of_mode(const co_load_options *options)
{
    return overwrites(options) ? "overwrite" : "sync";
}

/* ---- numbers of rows ---- */

bool load_limit_has_key(const st_type_def *type)
{
    return wk_type_has_key(type) && !(type->edge && st_has_generated_key(type));
}

static uint64_t net_loss(load_loss loss)
{
    return loss.deleted > loss.added ? loss.deleted - loss.added : 0;
}

uint64_t load_limit_counted(const co_load_options *options, load_loss loss)
{
    return overwrites(options) ? net_loss(loss) : loss.deleted;
}

static sluice_status check_default(load_loss loss, sluice_error *err)
{
    const uint64_t lost = loss.has_key ? loss.deleted : net_loss(loss);

    if (loss.is_derived || lost <= SMALL_LOSS || lost <= loss.covered / 2)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_CONSTRAINT_CHECK, "a load would delete more rows than allowed",
                          "the sync would delete %" PRIu64 " of %" PRIu64 " rows of %s, which is over half", lost,
                          loss.covered, loss.name);
    pf_hint(err, "check that the input is complete; if it is, add: --max-deleted 100%%");
    return pf_with_reason(SLUICE_CONSTRAINT_CHECK, PF_REASON_MAX_DELETED, err);
}

static sluice_status hint_at_limit(sluice_error *err)
{
    pf_hint(err, "check that the input is complete; if it is, raise --max-deleted");
    return pf_with_reason(SLUICE_CONSTRAINT_CHECK, PF_REASON_MAX_DELETED, err);
}

sluice_status load_limit_check_share(const co_load_options *options, load_loss loss, sluice_error *err)
{
    const co_load_limit *limit = &options->max_deleted;
    const uint64_t counted = load_limit_counted(options, loss);

    if (limit->is_by_label)
        return SLUICE_OK;
    if (!limit->text && !overwrites(options))
        return check_default(loss, err);
    /* covered * limit->value / CO_LOAD_ALL, without overflow */
    if (!limit->is_share ||
        counted <= loss.covered / CO_LOAD_ALL * limit->value + loss.covered % CO_LOAD_ALL * limit->value / CO_LOAD_ALL)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_CONSTRAINT_CHECK, "a load would delete more rows than allowed",
                          "the %s would delete %" PRIu64 " of %" PRIu64 " rows of %s, but --max-deleted allows %s",
                          name_of_mode(options), counted, loss.covered, loss.name, limit->text);
    return hint_at_limit(err);
}

sluice_status load_limit_check_count(const co_load_options *options, uint64_t counted, sluice_error *err)
{
    const co_load_limit *limit = &options->max_deleted;

    if (!limit->text || limit->is_share || counted <= limit->value)
        return SLUICE_OK;
    (void)pf_fail(err, SLUICE_CONSTRAINT_CHECK,
                  "the %s would delete %" PRIu64 " rows, but --max-deleted allows %" PRIu64, name_of_mode(options),
                  counted, limit->value);
    return hint_at_limit(err);
}

/* ---- inputs without rows ---- */

static bool file_has_rows(const load_job *job, uint32_t input)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->spec->inputs[i].path == job->spec->inputs[input].path && load_input_records(job, i) > 0)
            return true;
    return false;
}

static bool type_has_rows(const load_job *job, uint32_t input)
{
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == job->spec->inputs[input].table && job->catalogue.items[i].records > 0)
            return true;
    return false;
}

static bool label_has_rows(const load_job *job, uint32_t input)
{
    const co_load_input *inputs = job->spec->options->inputs;
    const char *label = inputs[input].given_name;

    for (uint32_t i = 0; label && i < job->spec->input_count; i++)
        if (inputs[i].given_name && strcmp(inputs[i].given_name, label) == 0 && load_input_records(job, i) > 0)
            return true;
    return false;
}

/* Empty parts are usual in a load in parts. So is a file from which an import extracts no rows for one of its types. Both need
 * rows only in some input of the type. */
static bool looks_complete(const load_job *job, uint32_t input)
{
    if (load_splits_files(job->spec) && file_has_rows(job, input))
        return true;
    if (load_commits_parts(job))
        return type_has_rows(job, input);
    const co_load_input *given = &job->spec->options->inputs[input];
    if (given->may_be_empty || load_input_records(job, input) > 0)
        return true;
    if (overwrites(job->spec->options))
        return file_has_rows(job, input) || type_has_rows(job, input) || label_has_rows(job, input);
    return given->remap.extracted && file_has_rows(job, input) && type_has_rows(job, input);
}

sluice_status load_limit_check_empty(const load_job *job, uint32_t input, uint64_t deleted, sluice_error *err)
{
    const co_load_options *options = job->spec->options;

    if (options->max_deleted.text || deleted == 0 || looks_complete(job, input))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_CONSTRAINT_CHECK, "an input that replaces stored rows has none",
                          "%s %s, and the %s would delete %" PRIu64 " rows of %s", job->spec->inputs[input].path,
                          file_has_rows(job, input) ? "makes no rows of this type" : "has no rows",
                          name_of_mode(options), deleted, job->files[input].columns.type->name);
    pf_hint(err, "if the input is complete, allow that with --max-deleted, such as --max-deleted 100%%");
    return pf_with_reason(SLUICE_CONSTRAINT_CHECK, PF_REASON_MAX_DELETED, err);
}
