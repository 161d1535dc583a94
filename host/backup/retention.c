/*
 * Keeps a restored graph from inheriting a retention that expires history which its original has kept
 * (host/backup/archive.h). Defaults belong to a host, so they do not move with a graph. The archive has the
 * configuration of the host that it belongs to, and thus those defaults.
 */
#include "host/backup/archive.h"
#include "host/base/config_parser.h"
#include <string.h>

#define CONFIG_NODES_MAX (UINT32_C(1) << 20)

static uint64_t seconds_of(const host_retention *retention)
{
    uint64_t seconds = 0;
    return host_parse_duration(retention->older_than, &seconds) ? seconds : 0;
}

/* Does a graph with the settings `next` keep everything that it has kept with `old`? */
static bool keeps_as_much(const host_graph_config *next, const host_graph_config *old)
{
    if (!host_expires_history(next))
        return true;
    if (!host_expires_history(old))
        return false;
    const bool is_shorter =
        next->retention.keep < old->retention.keep || seconds_of(&next->retention) < seconds_of(&old->retention);
    const bool drops_more = next->retention.drop_metadata && !old->retention.drop_metadata;
    const bool expires_early = host_fits_quota(next) && !old->retention.fit_quota;
    return !is_shorter && !drops_more && !expires_early;
}

/* Reads only "defaults", since this release may refuse another part of an earlier one's configuration. */
static sluice_status read_archived_defaults(const host_archive *archive, host_graph_config *ret_defaults,
                                            sluice_error *err)
{
    const config_parser parser = {.file = "the backup's configuration", .folder = "/", .err = err};
    const char *text = archive->configuration, *problem = NULL;
    st_tree *tree = NULL;
    PF_TRY(st_tree_parse(text, strlen(text), CONFIG_NODES_MAX, &tree, &problem, &(uint64_t){0}, err));
    const sluice_status status = config_read_defaults(&parser, op_member(st_tree_root(tree), "defaults"), ret_defaults);
    st_tree_free(tree);
    return status;
}

/* A listed graph's record has no settings, so only this host's own list can tell that the default applied to it. */
static bool must_keep_history(const host_transfer *transfer, const host_record *record)
{
    const host_graph_config *original = host_transfer_listed(transfer, record->key);
    return host_retention_has_limit(&transfer->config.defaults.retention) &&
           (!original || original->stated & HOST_SET_RETENTION || !original->maintenance.gc.on);
}

/* Returns whether the graph needs a retention of its own. One without a limit keeps all history. */
static bool choose_retention(const host_transfer *transfer, const host_record *record, const host_document *document,
                             host_retention *ret_retention)
{
    host_graph_config old = document->config, next = document->config, defaults = {0}; /* the first two are borrowed */
    *ret_retention = (host_retention){0};
    if (record->listed)
        return must_keep_history(transfer, record);
    if (!host_takes_graph_of_other_host(transfer))
        return false;
    /* Defaults that cannot be read count as the built-in ones, which expire nothing. */
    const bool is_known = read_archived_defaults(&transfer->archive, &defaults, &(sluice_error){0}) == SLUICE_OK;
    host_settings_inherit(&old, is_known ? &defaults : &config_built_in);
    host_settings_inherit(&next, &transfer->config.defaults);
    if (host_expires_history(&old))
        *ret_retention = old.retention;
    const bool is_needed = !keeps_as_much(&next, &old);
    host_graph_config_free(&defaults);
    return is_needed;
}

static sluice_status encode_patch(const host_retention *retention, pf_buffer *text, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, text);
    st_json_object(&json);
    host_put_retention(&json, retention);
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

void host_put_retention(st_json *json, const host_retention *retention)
{
    if (!host_retention_has_limit(retention)) {
        op_put_bool(json, "retention", false);
        return;
    }
    op_put_object(json, "retention");
    if (retention->keep > 0)
        op_put_number(json, "keep", retention->keep);
    if (retention->older_than[0])
        op_put_text(json, "older_than", retention->older_than);
    op_put_bool(json, "drop_metadata", retention->drop_metadata);
    if (retention->fit_quota)
        op_put_bool(json, "fit_quota", true);
    st_json_object_end(json);
}

sluice_status host_retention_carry(const host_transfer *transfer, const host_record *record,
                                   const host_document *document, const char *name, pf_buffer *entry, sluice_error *err)
{
    host_retention retention;
    pf_buffer text = {0};
    sluice_status status;
    if (!choose_retention(transfer, record, document, &retention))
        return host_document_encode(name, document->settings, NULL, entry, err);
    PF_GOTO(status, done, encode_patch(&retention, &text, err));
    status = host_document_patch(document, name, &text, entry, err);
done:
    pf_buffer_free(&text);
    return status;
}
