/* See index_plan.h. */
#include "adapters/maintain/index_plan.h"
#include "platform/check.h"
#include "platform/volume/duplicates.h"
#include <stdio.h>

typedef struct planning {
    const co_index_options *options;
    st_index_listing listing;
    index_plan *plan;
} planning;

static bool is_chosen(const co_index_options *options, const st_type_def *type)
{
    for (uint32_t i = 0; i < options->type_count; i++)
        if (strcmp(options->types[i], type->name) == 0)
            return true;
    return options->type_count == 0;
}

/* Its name begins with a UUIDv7, and that with its milliseconds. */
static bool is_older(const st_fragment_info *fragment, int64_t time_us)
{
    char prefix[16];
    (void)snprintf(prefix, sizeof prefix, "%08x-%04x", (unsigned)(time_us / 1000 >> 16),
                   (unsigned)(time_us / 1000 & 0xFFFF));
    return strcmp(fragment->name, prefix) < 0;
}

static bool has_files(const planning *all, const st_index *index)
{
    char directory[ST_INDEX_PATH];
    st_index_path(index, NULL, directory);
    const size_t at = st_index_seek(&all->listing, directory);
    return at < all->listing.count && strncmp(all->listing.items[at].path, directory, strlen(directory)) == 0;
}

/* The file takes the place of earlier ones, so it costs a tenant no room (platform/volume/duplicates.h). */
static bool replaces_files(const planning *all, const st_index *index, const st_fragment_info *fragment)
{
    st_index earlier;
    if (!pf_has_duplicate_mark(fragment->name))
        return false;
    return has_files(all, index) || (st_index_earlier(index, &earlier) && has_files(all, &earlier));
}

static sluice_status consider(void *context, const st_index *index, const st_fragment_info *fragment, const char *path,
                              sluice_error *err)
{
    planning *all = context;
    const bool exists = st_index_listed(&all->listing, path);

    if (!is_chosen(all->options, index->type) || (all->options->since_us && is_older(fragment, all->options->since_us)))
        return SLUICE_OK;
    if (all->options->only_merged && !replaces_files(all, index, fragment))
        return SLUICE_OK;
    if (exists && !all->options->repairs)
        return SLUICE_OK;
    PF_ASSERT(!fragment->content);
    index_files *files = exists ? &all->plan->existing : &all->plan->missing;
    const index_file file = {index->type->table, (uint32_t)(index->def - index->type->indexes), index->lender,
                             *fragment};
    return PF_ARRAY_PUSH(files, err, file);
}

sluice_status index_plan_make(st_graph *graph, const st_view *view, const co_index_options *options, index_plan *plan,
                              sluice_error *err)
{
    planning all = {.options = options, .plan = plan};

    sluice_status status = st_index_list(graph, &all.listing, err);
    if (status == SLUICE_OK)
        status = st_index_each_wanted(graph, view, consider, &all, err);
    free(all.listing.items);
    return status;
}

void index_plan_free(index_plan *plan)
{
    PF_ARRAY_FREE(&plan->missing);
    PF_ARRAY_FREE(&plan->existing);
}

/* ---- the tasks ---- */

static st_index find_index(st_graph *graph, const st_schema *schema, const index_file *file)
{
    const st_type_def *type = st_schema_find_table(schema, file->table);

    PF_ALWAYS(type && file->definition < type->index_count);
    st_index index = st_index_of(graph, type, &type->indexes[file->definition]);
    index.lender = file->lender;
    return index;
}

sluice_status index_file_check(st_graph *graph, const st_schema *schema, const index_file *file, bool *ret_damaged,
                               sluice_error *err)
{
    const st_index index = find_index(graph, schema, file);
    const char *problem = NULL;

    PF_TRY(st_index_check(&index, &file->fragment, ST_INDEX_CHECKSUMS, &problem, err));
    *ret_damaged = problem != NULL;
    return SLUICE_OK;
}

sluice_status index_file_build(st_graph *graph, const st_schema *schema, const index_file *file, sluice_error *err)
{
    const st_index index = find_index(graph, schema, file);
    return st_index_store(&index, &file->fragment, err);
}
