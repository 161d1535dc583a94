/* See host/disk/quota_check.h. */
#include "host/disk/quota_check.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "platform/files/user_file.h"
#include "platform/s3/s3.h"
#include <stdio.h>

#define QUOTA_SETTINGS (HOST_SET_QUOTA | HOST_SET_RETENTION | HOST_SET_GC)

typedef struct quota_check {
    const host_config *config;
    co_warning_fn *warn;
    pf_volume *catalog;
    bool defaults_apply; /* to a graph that exists or can be created */
} quota_check;

/* NULL: history cannot fill its quota. */
static const char *find_problem(const host_graph_config *settings)
{
    if (settings->quota == 0 || host_fits_quota(settings))
        return NULL;
    if (!settings->maintenance.gc.on)
        return "history will fill the quota, because gc is off; writes then fail with QUOTA";
    if (!host_retention_has_limit(&settings->retention))
        return "history will fill the quota, and writes then fail with QUOTA; set a \"retention\" with \"fit_quota\": "
               "true";
    return "the retained history can fill the quota, and writes then fail with QUOTA; add \"fit_quota\": true to "
           "\"retention\"";
}

static void check_graph(quota_check *check, const host_graph_config *graph)
{
    host_graph_config settings = *graph; /* it borrows everything */
    char subject[320];

    (void)snprintf(subject, sizeof subject, "the graph %s", graph->name);
    host_settings_inherit(&settings, &check->config->defaults);
    if (graph->path && pf_is_s3_url(graph->path)) {
        if (check->config->defaults.quota > 0 && !(graph->stated & HOST_SET_QUOTA))
            check->warn(subject, "the default quota does not apply on S3; limit the bucket instead, and give the graph "
                                 "\"quota\": false");
    } else if (!(graph->stated & QUOTA_SETTINGS)) {
        check->defaults_apply = true;
    } else if (find_problem(&settings)) {
        check->warn(subject, find_problem(&settings));
    }
}

static sluice_status check_tenant(void *context, const host_entry *entry, sluice_error *err)
{
    quota_check *check = context;
    host_document document;

    if (!entry->live)
        return SLUICE_OK;
    const sluice_status status = host_document_read(check->catalog, entry->id, NULL, &document, err);
    if (status == SLUICE_OK)
        check_graph(check, &document.config);
    host_document_free(&document);
    return status;
}

sluice_status host_quotas_check(const host_config *config, co_warning_fn *warn, sluice_error *err)
{
    quota_check check = {.config = config, .warn = warn, .defaults_apply = config->directory != NULL};

    for (uint32_t i = 0; i < config->graph_count; i++)
        check_graph(&check, &config->graphs[i]);
    if (check.defaults_apply && find_problem(&config->defaults))
        warn("\"defaults\"", find_problem(&config->defaults));
    if (!config->directory || pf_folder_is_missing(config->directory))
        return SLUICE_OK;
    PF_TRY(pf_volume_open(config->directory, PF_READ, &check.catalog, err));
    const sluice_status status = host_entries_each(check.catalog, check_tenant, &check, err);
    pf_volume_close(check.catalog);
    return status;
}
