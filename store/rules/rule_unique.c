/*
 * Unique rules and keys that are spread (rule_impl.h).
 *
 * The suspect rows go into an external sort by the hash of their value. So do the other rows that may have one of those values:
 * a part is probed for each value, or scanned if that is cheaper. Rows with one hash are then compared. A value may have as
 * many holders as it had before, or one.
 */
#include "store/fragment/sorter.h"
#include "store/rules/rule_impl.h"

#define FEW_VALUES 16u
#define PROBE_ROWS 4u /* that are scanned in the time of a probe, besides one for each file */

typedef struct source {
    st_row_part part;
    uint64_t offset; /* added to its places in the sort, where they follow those of the previous source */
    bool is_suspect, is_probed;
    uint64_t row_bytes; /* st_reader_limit_unpacked */
} source;

typedef struct holder {
    source *source;
    st_element row;
    unsigned rank; /* the lowest keep the value */
} holder;

typedef struct unique_check {
    const st_validator *validator;
    const st_rule *rule, *older; /* `older` is NULL if the rule is new */
    bool by_value;               /* concurrent commits list the values that they add */
    PF_ARRAY(source) sources;
    source *scanned;
    uint64_t suspect_rows, values;
    st_sorter *sorter;
    st_elements found;
    PF_ARRAY(uint64_t) places; /* with the hash at hand */
    PF_ARRAY(holder) holders;  /* of the value at hand */
    pf_buffer value, other;
} unique_check;

/* ---- errors ---- */

static sluice_status describe(const st_rule *rule, st_datum value, bool is_new, pf_buffer *text, sluice_error *err)
{
    const char *noun = rule->scope.edges ? "relationship" : "node";
    const bool several = rule->count > 1;
    PF_TRY(pf_buffer_append_format(text, err, "%s.%s", st_scope_text(&rule->scope, (char[ST_SHOWN_ROOM]){0}),
                                   several ? "(" : ""));
    for (uint32_t i = 0; i < rule->count; i++)
        PF_TRY(pf_buffer_append_format(text, err, "%s%s", i > 0 ? ", " : "", rule->properties[i]));
    PF_TRY(pf_buffer_append_format(text, err,
                                   is_new ? "%s cannot be unique: several %ss have the value "
                                          : "%s must be unique, but another %s has the value ",
                                   several ? ")" : "", noun));
    while (value.length > 0) {
        PF_TRY(st_canonical_to_json(st_canonical_next(&value), false, text, err));
        PF_TRY(pf_buffer_append(text, value.length > 0 ? "," : "", 1, err));
    }
    return SLUICE_OK;
}

static sluice_status fail_duplicate(const st_rule *rule, st_datum value, bool is_new, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = describe(rule, value, is_new, &text, err);
    if (status == SLUICE_OK)
        status = pf_fail_private(err, SLUICE_CONSTRAINT_UNIQUE,
                                 is_new ? "two rows violate a new unique constraint" : "a unique value is taken", "%s",
                                 (const char *)text.data);
    if (is_new)
        pf_hint(err, "change or delete the duplicates, then create the constraint again; nothing has changed");
    pf_buffer_free(&text);
    return status;
}

sluice_status st_fail_duplicate(const st_rule *rule, st_datum value, sluice_error *err)
{
    return fail_duplicate(rule, value, false, err);
}

/* ---- collecting ---- */

static sluice_status add_sources(unique_check *check, const st_type_def *type, sluice_error *err)
{
    const st_suspect *suspect = st_suspect_of(check->validator, type);
    const bool entirely = !check->older || (suspect && suspect->entirely);
    st_row_part parts[2];
    check->by_value &= !entirely;
    PF_TRY(st_parts_of(check->validator->job, type, parts, err));
    for (const st_row_part *part = parts; part < parts + 2; part++) {
        const source last = check->sources.count > 0 ? check->sources.items[check->sources.count - 1] : (source){0};
        const source next = {*part, last.offset + ST_PLACE(last.part.end, 0),
                             .is_suspect = entirely || part->is_written};
        for (uint32_t i = part->first; i < part->end && next.is_suspect; i++)
            check->suspect_rows += part->reader->list.fragments[i].fragment.rows;
        if (part->first < part->end)
            PF_TRY(PF_ARRAY_PUSH(&check->sources, err, next));
    }
    return SLUICE_OK;
}

static sluice_status enter(unique_check *check, const source *from, uint64_t place, st_datum value, bool *ret_has,
                           sluice_error *err)
{
    PF_TRY(st_part_has(&from->part, place, ret_has, err));
    if (!*ret_has)
        return SLUICE_OK;
    const uint64_t hash = st_canonical_hash(value);
    return st_sorter_add(check->sorter, 0, &hash, 1, from->offset + place, err);
}

static sluice_status probe(unique_check *check, source *from, st_datum value, bool *gained, sluice_error *err)
{
    check->found.count = 0;
    PF_TRY(st_rule_find_in(check->rule, from->part.reader, value, &check->found, err));
    for (size_t i = 0; i < check->found.count; i++) {
        const uint64_t place = check->found.items[i].place;
        bool has = false;
        PF_TRY(enter(check, from, place, value, &has, err));
        *gained &= has || place >> 32 >= from->part.end;
        st_reader_limit_unpacked(from->part.reader, (uint32_t)(place >> 32), &from->row_bytes);
    }
    return SLUICE_OK;
}

static sluice_status take_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    unique_check *check = context;
    const st_validation *job = check->validator->job;
    bool has = false, gained = true;
    PF_TRY(enter(check, check->scanned, row.place, value, &has, err));
    if (!has || !check->scanned->is_suspect)
        return SLUICE_OK;
    check->values++;
    for (size_t i = 0; i < check->sources.count; i++)
        if (check->sources.items[i].is_probed)
            PF_TRY(probe(check, &check->sources.items[i], value, &gained, err));
    return job->reliance && check->by_value ? job->reliance->value(job->context, check->rule, value, gained, err)
                                            : SLUICE_OK;
}

static sluice_status scan_sources(unique_check *check, bool suspects, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < check->sources.count && status == SLUICE_OK; i++) {
        const source *from = check->scanned = &check->sources.items[i];
        st_row_set *places = NULL;
        if (from->is_suspect != suspects || from->is_probed)
            continue;
        status = st_part_places(&from->part, &places, err);
        if (status == SLUICE_OK)
            status = st_rule_scan(check->rule, from->part.reader, places, check->validator->job->watch, take_value,
                                  check, err);
        st_row_set_free(places);
    }
    return status;
}

/* ---- judging ---- */

static int by_rank(const void *a, const void *b)
{
    const holder *left = a, *right = b;
    if (left->rank != right->rank)
        return left->rank < right->rank ? -1 : 1;
    const uint64_t left_place = left->source->offset + left->row.place;
    const uint64_t right_place = right->source->offset + right->row.place;
    return pf_compare_u64(&left_place, &right_place);
}

/* Unchanged rows come first, then those that had the value before. */
static sluice_status rank_holder(unique_check *check, holder *at, sluice_error *err)
{
    st_element before = {0};
    at->rank = at->source->is_suspect ? 2u + at->source->part.is_written : 0;
    if (at->rank > 0 && check->found.count > 0)
        PF_TRY(st_row_before(check->validator, at->row, &before, err));
    for (size_t i = 0; i < check->found.count && before.reader; i++)
        if (check->found.items[i].reader == before.reader && check->found.items[i].place == before.place)
            at->rank = 1;
    return SLUICE_OK;
}

static sluice_status report(const unique_check *check, const holder *at, sluice_error *err)
{
    const st_datum value = st_bytes_of(&check->value);
    const st_type_def *type = at->row.reader->type;
    sluice_error error = {0};
    for (const holder *other = at; other > check->holders.items && st_rule_is_declared(check->rule, type); other--)
        if (other[-1].row.reader->table == type->table)
            return SLUICE_OK;
    if (fail_duplicate(check->rule, value, !check->older && check->validator->older, &error) !=
        SLUICE_CONSTRAINT_UNIQUE)
        return pf_fail_memory(err);
    const st_violation violation = {
        &error, at->row, check->rule, value, check->holders.items[0].row, check->rule->properties[0]};
    return st_report_violation(check->validator, &violation, err);
}

static sluice_status judge_value(unique_check *check, sluice_error *err)
{
    check->found.count = 0;
    if (check->older) {
        st_rule older = *check->older;
        older.properties = check->rule->properties; /* in the value's order */
        PF_TRY(st_rule_find(&older, check->validator->job->before, st_bytes_of(&check->value), &check->found, err));
    }
    if (check->holders.count <= check->found.count)
        return SLUICE_OK;
    for (size_t i = 0; i < check->holders.count; i++)
        PF_TRY(rank_holder(check, &check->holders.items[i], err));
    PF_ARRAY_SORT(&check->holders, by_rank);
    for (size_t i = check->found.count > 1 ? check->found.count : 1; i < check->holders.count; i++)
        PF_TRY(report(check, &check->holders.items[i], err));
    return SLUICE_OK;
}

/* Moves the places that have the value of the first one to `holders`. */
static sluice_status gather_holders(unique_check *check, sluice_error *err)
{
    source *from = check->sources.items;
    size_t left = 0;
    check->holders.count = 0;
    for (size_t i = 0; i < check->places.count; i++) {
        const uint64_t place = check->places.items[i];
        while (place >= from->offset + ST_PLACE(from->part.end, 0))
            from++;
        const st_element row = {from->part.reader, place - from->offset};
        PF_TRY(st_rule_value(check->rule, row, i == 0 ? &check->value : &check->other, err));
        st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &from->row_bytes);
        if (i == 0 || st_canonical_equal(st_bytes_of(&check->value), st_bytes_of(&check->other)))
            PF_TRY(PF_ARRAY_PUSH(&check->holders, err, (holder){from, row, 0}));
        else
            check->places.items[left++] = place;
    }
    check->places.count = left;
    return SLUICE_OK;
}

static sluice_status finish_hash(unique_check *check, sluice_error *err)
{
    while (check->places.count > 1) {
        PF_TRY(gather_holders(check, err));
        PF_TRY(judge_value(check, err));
        PF_TRY(st_watch_step(check->validator->job->watch, 0, err));
    }
    check->places.count = 0;
    return SLUICE_OK;
}

static sluice_status read_sorted(void *context, const st_run_source *sorted, uint64_t count, sluice_error *err)
{
    unique_check *check = context;
    const st_run_entry *entries = NULL;
    st_run_entry last = {0, ST_NOWHERE};
    do {
        PF_TRY(sorted->next(sorted->context, &entries, &count, err));
        for (uint64_t i = 0; i < count; last = entries[i++]) {
            if (entries[i].hash != last.hash)
                PF_TRY(finish_hash(check, err));
            if (entries[i].position != last.position) /* several probes may have found one row */
                PF_TRY(PF_ARRAY_PUSH(&check->places, err, entries[i].position));
        }
    } while (count > 0);
    return finish_hash(check, err);
}

/* ---- rules ---- */

static bool is_probing_cheaper(uint64_t values, const st_table_list *list)
{
    uint64_t rows = 0, cost = PROBE_ROWS;
    for (uint32_t i = 0; i < list->count && values > FEW_VALUES; i++) {
        rows += list->fragments[i].fragment.rows;
        cost += !list->fragments[i].fragment.attached;
    }
    return values <= FEW_VALUES || values < rows / cost;
}

static sluice_status run_check(unique_check *check, sluice_error *err)
{
    const st_schema *schema = check->validator->schema;
    const st_rule *rule = check->rule;
    const st_snapshot *after = check->validator->job->after;
    for (uint32_t i = 0; (i = st_rule_next_type(after, rule, i)) < schema->type_count; i++)
        PF_TRY(add_sources(check, &schema->types[i], err));
    for (uint32_t i = 0; !check->by_value && (i = st_rule_next_type(after, rule, i)) < schema->type_count; i++)
        PF_TRY(st_rely_on_table(check->validator, &schema->types[i], err));
    for (size_t i = 0; i < check->sources.count; i++) {
        source *from = &check->sources.items[i];
        from->is_probed = !from->is_suspect && is_probing_cheaper(check->suspect_rows, &from->part.reader->list);
    }
    PF_TRY(st_sorter_open(NULL, NULL, 1, check->suspect_rows + 1, &check->sorter, err));
    PF_TRY(scan_sources(check, true, err));
    if (check->values == 0)
        return SLUICE_OK;
    PF_TRY(scan_sources(check, false, err));
    return st_sorter_read(check->sorter, 0, read_sorted, check, err);
}

static sluice_status check_rule(const st_validator *validator, const st_rule *rule, const st_rule *older,
                                sluice_error *err)
{
    unique_check check = {validator, rule, older,
                          .by_value = older == rule || (older && st_rule_is_spread(validator->older, older))};
    const sluice_status status = run_check(&check, err);
    st_sorter_close(check.sorter);
    free(check.sources.items);
    free(check.found.items);
    free(check.places.items);
    free(check.holders.items);
    pf_buffer_free(&check.value);
    pf_buffer_free(&check.other);
    return status;
}

/* The first rule from *at on, and then from the start, that means the same. */
static const st_rule *find_same(const st_schema *schema, const st_rule *like, uint32_t *at)
{
    for (uint32_t tried = 0; schema && tried < schema->rule_count; tried++) {
        const st_rule *rule = &schema->rules[*at];
        if (rule->digest == like->digest && !rule->scope.type &&
            (rule->kind != ST_RULE_KEY || strcmp(rule->home, like->home) == 0))
            return rule;
        *at = *at + 1 < schema->rule_count ? *at + 1 : 0;
    }
    return NULL;
}

static bool has_suspects(const st_validator *validator, const st_rule *rule)
{
    for (size_t i = 0; i < validator->suspects.count; i++)
        if (st_suspect_may_match(&validator->suspects.items[i], &rule->scope) &&
            st_rule_reaches(rule, validator->suspects.items[i].type))
            return true;
    return false;
}

static bool needs_check(const st_schema *schema, uint32_t subject, uint32_t index)
{
    const st_rule *rule = &schema->rules[index];
    (void)subject;
    return st_rule_is_spread(schema, rule) && find_same(schema, rule, &(uint32_t){0}) == rule;
}

sluice_status st_check_unique(const st_validator *validator, sluice_error *err)
{
    const st_schema *schema = validator->schema;
    uint32_t at = 0; /* rules mostly keep their order */
    for (uint32_t i = 0; (i = st_next_rule(validator, i)) < schema->rule_count; i++) {
        const st_rule *rule = &schema->rules[i];
        if (!st_rule_is_constraint(rule) || rule->scope.type)
            continue;
        const st_rule *older = validator->older == schema ? rule : find_same(validator->older, rule, &at);
        if ((!older || has_suspects(validator, rule)) && st_schema_passes(validator->job->after, needs_check, i))
            PF_TRY(check_rule(validator, rule, older, err));
    }
    return SLUICE_OK;
}
