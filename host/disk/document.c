/* See host/disk/document.h. */
#include "host/disk/document.h"
#include "host/base/host.h"
#include "host/disk/entry.h"
#include "store/format/document.h"
#include <stdio.h>
#include <string.h>

#define FORMAT "sluice-hosted-graph/4"

static bool is_object(const st_node *node)
{
    return node && node->kind == ST_NODE_OBJECT;
}

/* Each version only allows more settings than the one before, so all are read alike. */
static bool is_known_format(const char *format)
{
    static const char *const known[] = {"sluice-hosted-graph/1", "sluice-hosted-graph/2", "sluice-hosted-graph/3",
                                        FORMAT};
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcmp(format, known[i]) == 0)
            return true;
    return false;
}

/* The depth is that of the request, which the parser bounds. */
static void put_patched(st_json *json, const st_node *base, const st_node *patch) /* NOLINT(misc-no-recursion) */
{
    if (!is_object(patch)) {
        op_put_node(json, patch ? patch : base);
        return;
    }
    st_json_object(json);
    for (const st_node *member = is_object(base) ? base->first : NULL; member; member = member->next) {
        if (st_node_member(patch, member->name))
            continue;
        st_json_name(json, member->name);
        op_put_node(json, member);
    }
    for (const st_node *member = patch->first; member && json->status == SLUICE_OK; member = member->next) {
        if (member->kind == ST_NODE_NULL)
            continue;
        st_json_name(json, member->name);
        put_patched(json, op_member(base, member->name), member);
    }
    st_json_object_end(json);
}

sluice_status host_document_encode(const char *name, const st_node *settings, const st_node *patch, pf_buffer *entry,
                                   sluice_error *err)
{
    st_json json;
    st_json_begin(&json, entry);
    st_json_object(&json);
    op_put_text(&json, "format", FORMAT);
    op_put_text(&json, "name", name);
    if (settings || patch) {
        st_json_name(&json, "settings");
        put_patched(&json, settings, patch);
    }
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, true, err));
    if (entry->length > HOST_ENTRY_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the settings of a graph have at most %u bytes", HOST_ENTRY_MAX);
    return SLUICE_OK;
}

sluice_status host_document_patch(const host_document *document, const char *name, const pf_buffer *patch,
                                  pf_buffer *entry, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    PF_TRY(
        st_tree_parse((const char *)patch->data, patch->length, HOST_NODES_MAX, &tree, &problem, &(uint64_t){0}, err));
    const sluice_status status = host_document_encode(name, document->settings, st_tree_root(tree), entry, err);
    st_tree_free(tree);
    return status;
}

sluice_status host_document_parse(const char *file, const pf_buffer *text, host_document *ret_document,
                                  sluice_error *err)
{
    const char *problem = NULL, *source = file ? file : "request";
    uint64_t line = 0;
    *ret_document = (host_document){0};
    sluice_status status = st_tree_parse(text->data ? (const char *)text->data : "", text->length, HOST_NODES_MAX,
                                         &ret_document->tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        pf_fail_private(err, status, "the graph's entry is not JSON", "%s:%llu: %s", source, (unsigned long long)line,
                        problem);
    PF_TRY(status);
    const st_node *root = st_tree_root(ret_document->tree);
    const char *format = op_member_text(root, "format");
    ret_document->settings = op_member(root, "settings");
    if (!format || !is_known_format(format) || !op_member(root, "name"))
        return pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "the graph's entry has an unknown format",
                               "%s: unknown \"format\", or no \"name\"", source);
    if (root->count > (ret_document->settings ? 3u : 2u))
        return pf_fail_private(err, SLUICE_INPUT_SYNTAX, "the graph's entry has an unknown member",
                               "%s: an entry has only \"format\", \"name\" and \"settings\"", source);
    return host_settings_read(file, op_member(root, "name"), ret_document->settings, &ret_document->config, err);
}

sluice_status host_document_read(pf_volume *catalog, const char *id, const char *suffix, host_document *ret_document,
                                 sluice_error *err)
{
    host_entry_name file;
    pf_buffer text = {0};
    *ret_document = (host_document){0};
    (void)host_entry_file(id, suffix ? suffix : HOST_LIVE, file);
    sluice_status status = suffix ? st_document_read(catalog, file, HOST_ENTRY_MAX, &text, err)
                                  : host_entry_read(catalog, id, HOST_ENTRY_MAX, &text, err);
    if (status == SLUICE_OK)
        status = host_document_parse(file, &text, ret_document, err);
    pf_buffer_free(&text);
    return status;
}

void host_document_free(host_document *document)
{
    st_tree_free(document->tree);
    host_graph_config_free(&document->config);
    *document = (host_document){0};
}

/* The key does not depend on the graph's id, so the copy refuses another graph that has taken the place of a lost one. */
pf_id host_listed_key(const char *name)
{
    char text[320];
    (void)snprintf(text, sizeof text, "listed/%s", name);
    return op_id_of_text(text);
}
