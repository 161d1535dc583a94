/*
 * The document of an intent: canonical JSON ("sluice-intent/1"). Decoding trusts nothing and re-encodes to compare the
 * bytes.
 */
#include "coord/intent/intent.h"
#include "store/format/fields.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const effect_kinds[] = {[AD_EFFECT_CREATE_REF] = "create-ref",
                                           [AD_EFFECT_REMOVE_REF] = "remove-ref",
                                           [AD_EFFECT_MOVE] = "move",
                                           [AD_EFFECT_FOLLOW] = "follow"};

void co_intent_free(co_intent *intent)
{
    free(intent->effects);
    intent->effects = NULL;
    intent->effect_count = 0;
    pf_buffer_free(&intent->plan);
}

void co_plan_path(const co_intent *intent, char ret_path[96])
{
    char id[PF_ID_TEXT];
    pf_id_text(&intent->scope.attempt, id);
    (void)snprintf(ret_path, 96, "attempts/%s/plan-%u", id, intent->plan_number);
}

/* A path of ours: relative, below the graph, no "..". */
static bool is_path(const char *path, size_t length)
{
    (void)length;
    return path[0] != '/' && path[0] != '.' && !strstr(path, "/.") && !strstr(path, "//");
}

static const st_field effect_fields[] = {
    ST_FIELD_WORD(ad_effect, kind, effect_kinds, "kind"), ST_FIELD_TEXT(ad_effect, branch, "branch"),
    ST_FIELD_U64(ad_effect, incarnation, "incarnation"),  ST_FIELD_TEXT(ad_effect, from, "from", .valid = is_path),
    ST_FIELD_TEXT(ad_effect, to, "to", .valid = is_path), {0},
};

static const st_field intent_fields[] = {
    ST_FIELD_FORMAT("sluice-intent/1"),
    ST_FIELD_TEXT(co_intent, kind, "kind"),
    ST_FIELD_NUMBER(co_intent, version, "version"),
    ST_FIELD_ID(co_intent, scope.operation, "operation"),
    ST_FIELD_ID(co_intent, scope.commit, "commit"),
    ST_FIELD_ID(co_intent, scope.attempt, "attempt"),
    ST_FIELD_U64(co_intent, scope.incarnation, "incarnation", .min = 1),
    ST_FIELD_BOOL(co_intent, scope.all, "all_tables"),
    ST_FIELD_ARRAY(co_intent, scope.tables, scope.table_count, "tables", .item = ST_AS_U64),
    ST_FIELD_TEXT(co_intent, branch, "branch"),
    ST_FIELD_ID(co_intent, epoch, "epoch"),
    ST_FIELD_U64(co_intent, base_generation, "base_generation"),
    ST_FIELD_SHA256(co_intent, base_digest, "base_digest"),
    ST_FIELD_SHA256(co_intent, schema_identity, "schema"),
    ST_FIELD_SHA256(co_intent, request, "request"),
    ST_FIELD_SHA256(co_intent, delta, "delta"),
    ST_FIELD_LIST(co_intent, effects, effect_count, "effects", .fields = effect_fields, .max = CO_EFFECTS_MAX),
    ST_FIELD_BOOL(co_intent, plan_inline, "plan_inline"),
    ST_FIELD_NUMBER(co_intent, plan_number, "plan_number"),
    ST_FIELD_U64(co_intent, plan_length, "plan_length", .max = CO_PLAN_BYTES_MAX),
    ST_FIELD_SHA256(co_intent, plan_digest, "plan_digest"),
    {0},
};

void co_intent_load_kind(co_intent *intent)
{
    if (intent->version != 0 || strcmp(intent->kind, "mutate") != 0)
        return;
    (void)snprintf(intent->kind, sizeof intent->kind, "%s", "query");
    intent->version = 1;
}

sluice_status co_intent_encode(const co_intent *intent, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(intent_fields, intent, buffer, err);
}

sluice_status co_intent_decode(const void *bytes, size_t length, co_intent *ret_intent, sluice_error *err)
{
    co_intent intent = {0};
    PF_TRY(st_fields_decode(intent_fields, bytes, length, &intent, err));
    intent.scope.visible = intent.effect_count > 0;
    *ret_intent = intent;
    return SLUICE_OK;
}
