/*
 * The keys of new edge types. They have none, since a file may hold parallel edges, unless --edge-key names one or the
 * mode needs one. The endpoints are always part of the key.
 */
#include "ops/input/infer/infer.h"

#define NAMES_SHOWN 64 /* bytes of type names after which the note lists no more */

bool imp_mode_needs_key(const imp_job *job)
{
    return job->options.mode == CO_LOAD_UPSERT;
}

static sluice_status take_members(imp_job *job, imp_type *type, const char *names, sluice_error *err)
{
    for (const char *at = names; *at; at += strcspn(at, ","), at += *at == ',') {
        const char *name = imp_format(job, "%.*s", (int)strcspn(at, ","), at);
        imp_property *property = imp_property_find(type, name);
        if (property && property->end >= 0)
            continue;
        if (!property || type->key_count == ST_KEY_MEMBERS_MAX) {
            pf_fail_private(err, SLUICE_USAGE, "an option names an unknown column",
                            property ? "--edge-key %s: \"%s\" is one column too many"
                                     : "--edge-key: %s has no property \"%s\"",
                            type->name, name);
            pf_hint(err, "name only the columns that tell apart edges with the same endpoints, or none: TYPE=");
            return SLUICE_USAGE;
        }
        type->key[type->key_count++] = property;
    }
    return SLUICE_OK;
}

/* The same command may run every night, but it cannot change a key. */
static sluice_status check_known(const imp_type *type, const st_type_def *known, sluice_error *err)
{
    bool same = known->identity == ST_EDGE_KEYED && known->key_count == type->key_count + type->shared;

    for (uint32_t i = 0; same && i < type->key_count; i++)
        same = strcmp(known->properties[known->key[i]].name, type->key[i]->name) == 0;
    if (same)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "an option contradicts the graph's schema", "--edge-key: the graph has %s %s",
                    known->name, known->identity == ST_EDGE_KEYED ? "with another key" : "without a key");
    pf_hint(err, "`sluice schema apply` changes the \"key\" of a type");
    return SLUICE_USAGE;
}

sluice_status imp_find_edge_keys(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    IMP_EACH (const imp_group, group, in->groups) {
        imp_type *type = group->type;
        const char *chosen = group->edge ? imp_choice(job, "edge-key", type->name) : NULL;
        if (chosen && !type->keyed)
            PF_TRY(take_members(job, type, chosen, err));
        type->keyed = chosen || (group->edge && imp_mode_needs_key(job));
        IMP_EACH (const imp_pair, pair, chosen && job->base ? group->pairs : NULL)
            if (st_schema_find(job->base, pair->name))
                PF_TRY(check_known(type, st_schema_find(job->base, pair->name), err));
    }
    return SLUICE_OK;
}

void imp_report_edge_keys(imp_inference *in)
{
    imp_job *job = in->job;
    const char *keyless = "";

    IMP_EACH (const imp_type, type, in->types) {
        const char *key = type->shared ? "from, to, _label" : "from, to";
        if (!type->edge || !type->first || (job->base && st_schema_find(job->base, type->first->pairs->name)))
            continue;
        for (uint32_t i = 0; i < type->key_count; i++)
            key = imp_format(job, "%s, %s", key, type->key[i]->name);
        if (type->keyed)
            op_on_info(job->call,
                       imp_format(job, "%s: the key is %s%s", type->name, key,
                                  imp_choice(job, "edge-key", type->name) ? "" : ", because --mode upsert needs one"));
        else if (strlen(keyless) < NAMES_SHOWN)
            keyless = imp_format(job, "%s%s%s", keyless, keyless[0] ? ", " : "", type->name);
        else if (!strstr(keyless, ", ..."))
            keyless = imp_format(job, "%s, ...", keyless);
    }
    if (keyless[0] && !job->schema_only)
        op_on_info(job->call, imp_format(job,
                                         "%s: no key, so edges may repeat and cannot be upserted; --edge-key TYPE= "
                                         "allows one edge per pair of nodes",
                                         keyless));
}
