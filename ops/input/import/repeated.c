/* See repeated.h. */
#include "ops/input/import/repeated.h"
#include "ops/input/import/recall.h"

/* ---- the columns of a file ---- */

/* The name by which a column asks for a property; "" if it asks for none. */
static const char *find_asked_name(imp_job *job, const imp_table *table, uint32_t column)
{
    wk_heading heading = imp_heading_of(table, column);

    if (table->json || imp_has_word(&heading, "IGNORE LABEL TYPE START_ID END_ID"))
        return "";
    if (heading.typed && !imp_has_word(&heading, "ID") && !wk_heading_type(&heading, &(st_type){0}))
        heading.name.length = strlen(heading.name.text); /* the colon is part of it */
    return imp_valid_name(job, heading.name);
}

static const imp_source *find_source(const imp_job *job, const imp_table *table)
{
    return job->inference && !job->entries ? &job->inference->sources[table->number] : NULL;
}

static const char *find_planned_name(imp_job *job, const imp_table *table, uint32_t column)
{
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        for (uint32_t i = 0; i < m->count; i++)
            if (m->sources[i] == column)
                return imp_valid_name(job, wk_heading_split(m->headings[i].text, m->headings[i].length).name);
    return "";
}

/* The property that a plan or inference has given a column, or "". Where its types disagree, it is the numbered one. */
static const char *find_filled_name(imp_job *job, const imp_table *table, uint32_t column)
{
    const imp_source *source = find_source(job, table);
    const char *name = "";

    if (job->entries)
        return find_planned_name(job, table, column);
    for (uint32_t i = 0; source && i < source->group_count; i++) {
        const imp_property *property = source->groups[i]->fields[column].property;
        if (property && strlen(property->name) > strlen(name))
            name = property->name;
    }
    return name;
}

static imp_repeated_name *find_repeat(const imp_repeated_names *repeats, const char *column)
{
    for (size_t i = 0; i < repeats->count; i++)
        if (strcmp(repeats->items[i].column, column) == 0)
            return &repeats->items[i];
    return NULL;
}

/* Groups the columns of a table by name, also those that are alone. */
static sluice_status group_columns(imp_job *job, const imp_table *table, imp_repeated_names *groups, sluice_error *err)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const char *name = find_asked_name(job, table, i);
        if (!name[0])
            continue;
        imp_repeated_name *group = find_repeat(groups, name);
        if (!group) {
            PF_TRY(PF_ARENA_RESERVE(&job->arena, groups, 1, err));
            group = &groups->items[groups->count++];
            *group = (imp_repeated_name){.column = name};
        }
        PF_TRY(PF_ARENA_RESERVE(&job->arena, &group->properties, 1, err));
        group->properties.items[group->properties.count++] = find_filled_name(job, table, i);
    }
    return SLUICE_OK;
}

/* The group that has a remembered name, in that spelling or else in another; NULL. */
static const imp_repeated_name *match_group(const imp_repeated_names *groups, const char *column)
{
    const imp_repeated_name *found = find_repeat(groups, column);

    for (size_t i = 0; !found && i < groups->count; i++)
        if (wk_is_loosely(&(wk_name){column, strlen(column)}, groups->items[i].column))
            found = &groups->items[i];
    return found;
}

/* Does one of a file's groups fit a repeat? In a file with several types, each names the columns anew, so only their number counts. */
static bool fits_repeat(const imp_repeated_names *groups, const imp_repeated_name *now, const imp_repeated_name *before,
                        bool has_one_type)
{
    const imp_names *names = &now->properties;
    size_t at = 0;

    for (size_t i = 0; i < before->properties.count; i++) {
        const char *name = before->properties.items[i];
        const imp_repeated_name *named = names->count < before->properties.count ? find_repeat(groups, name) : NULL;
        if (named && named != now)
            continue;
        if (at == names->count)
            return false;
        const char *filled = names->items[at++];
        if (has_one_type && name[0] && filled[0] && strcmp(name, filled) != 0)
            return false;
    }
    return at == names->count;
}

/* The reading's first repeat for this group; NULL. *ret_fits: the group fits one of them, since its parts may differ. */
static const imp_repeated_name *compare_group(const imp_reading *reading, const imp_repeated_names *groups,
                                              const imp_repeated_name *now, bool *ret_fits)
{
    const imp_repeated_name *first = NULL;

    *ret_fits = false;
    for (size_t i = 0; i < reading->repeated.count; i++) {
        const imp_repeated_name *before = &reading->repeated.items[i];
        if (!wk_is_loosely(&(wk_name){now->column, strlen(now->column)}, before->column) ||
            match_group(groups, before->column) != now)
            continue;
        first = first ? first : before;
        *ret_fits |= fits_repeat(groups, now, before, reading->type != NULL);
    }
    return first;
}

/* ---- comparing ---- */

static bool is_named(const st_type_def *type, const char *label)
{
    return type && (strcmp(type->name, label) == 0 || st_type_may_have_label(type, label));
}

/* May the reading have filled rows of this name, which is that of a type, or of labels as in :A:B or [:R]? */
static bool may_share_rows(const imp_reading *reading, const char *name)
{
    for (const char *at = imp_without_type_prefix(name); *(at += strspn(at, "[:]")); at += strcspn(at, ":]")) {
        char label[IMP_NAME_BYTES];
        (void)snprintf(label, sizeof label, "%.*s", (int)strcspn(at, ":]"), at);
        bool shares = is_named(reading->type, label);
        for (size_t i = 0; i < reading->filled.count; i++)
            shares |= is_named(reading->filled.items[i].type, label);
        if (shares)
            return true;
    }
    return reading->name && strcmp(reading->name + (reading->name[0] == ':'), name + (name[0] == ':')) == 0;
}

/* Likewise for the types that inference has given the rows of a table, or else for the table's own name. */
static bool may_share_table(const imp_job *job, const imp_reading *reading, const imp_table *table)
{
    const imp_source *source = find_source(job, table);

    if (!source)
        return may_share_rows(reading, table->given.type[0] ? table->given.type : table->stem);
    for (uint32_t i = 0; i < source->group_count; i++)
        if (may_share_rows(reading, source->groups[i]->type->name))
            return true;
    return false;
}

static bool checks_repeats(const imp_job *job)
{
    const bool is_mapped_otherwise = job->entries || job->exported || imp_option(job, "no-as-before")->given;

    return imp_recalled_record(job) && !is_mapped_otherwise && job->options.mode != CO_LOAD_DELETE;
}

bool imp_may_meet_repeats(const imp_job *job)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; checks_repeats(job) && i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        for (uint32_t input = 0; reading->repeated.count > 0 && input < job->options.input_count; input++) {
            const char *name = job->options.inputs[input].type;
            if (!name[0] || may_share_rows(reading, name))
                return true;
        }
    }
    return false;
}

/* Has the reading that applies to the table taken this column, under a release that records repeats? */
static bool was_supplied(const imp_job *job, const imp_table *table, const char *column)
{
    const imp_reading *reading = imp_recalled_reading(job, table);

    for (size_t i = 0; reading && reading->knows_supplied && i < table->given.supplied.count; i++)
        if (wk_is_loosely(&(wk_name){column, strlen(column)}, table->given.supplied.names[i]))
            return true;
    return false;
}

/* The reading whose repeat a group must fit, by the order in repeated.h; NULL. */
static const imp_reading *choose_reading(const imp_job *job, const imp_table *table, uint64_t file,
                                         const imp_repeated_names *groups, const imp_repeated_name *now)
{
    const imp_record *record = imp_recalled_record(job);
    const imp_reading *latest = NULL, *recalled = imp_recalled_reading(job, table);
    bool fits;

    for (size_t i = 0; i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        if (!compare_group(reading, groups, now, &fits) || !may_share_table(job, reading, table))
            continue;
        if (reading->file == file)
            return reading;
        if (!latest || reading->order > latest->order)
            latest = reading;
    }
    const bool was_single = latest && recalled && recalled->file == file && was_supplied(job, table, now->column);
    return was_single ? NULL : latest;
}

/* Such as "2 columns named x, for x and x_3". */
static const char *describe(imp_job *job, const imp_repeated_name *repeat)
{
    const imp_names *names = &repeat->properties;

    if (names->count == 1)
        return imp_format(job, "one column named %s", repeat->column);
    const char *text = imp_format(job, "%zu columns named %s", names->count, repeat->column);
    for (size_t i = 0, shown = 0; i < names->count; i++)
        if (names->items[i][0])
            text = imp_format(job, "%s%s%s", text, shown++ ? ", " : " for ", names->items[i]);
    return text;
}

sluice_status imp_compare_repeats(imp_job *job, const imp_table *table, const char **ret_text, sluice_error *err)
{
    const uint64_t file = imp_file_hash(job, table->given.path);
    imp_repeated_names groups = {0};

    *ret_text = NULL;
    if (checks_repeats(job))
        PF_TRY(group_columns(job, table, &groups, err));
    for (size_t i = 0; i < groups.count && !*ret_text; i++) {
        const imp_repeated_name *now = &groups.items[i], *before = &(imp_repeated_name){now->column, {.count = 1}};
        const imp_reading *reading = choose_reading(job, table, file, &groups, now);
        bool fits;
        if (reading)
            before = compare_group(reading, &groups, now, &fits);
        else
            fits = now->properties.count == 1 || !was_supplied(job, table, now->column);
        if (!fits)
            *ret_text = imp_format(job,
                                   "it has %s, but an earlier file had %s, so a column may fill the wrong property; "
                                   "name each of them after its property",
                                   describe(job, now), describe(job, before));
    }
    return SLUICE_OK;
}

/* ---- remembering ---- */

/* Does each file either lack the repeat's name, or fit the reading in it? */
static bool still_holds(const imp_reading *reading, const imp_repeated_name *repeat, const imp_repeated_names *files,
                        size_t count)
{
    bool fits = true;

    for (size_t i = 0; i < count && fits; i++) {
        const imp_repeated_name *now = match_group(&files[i], repeat->column);
        if (now)
            (void)compare_group(reading, &files[i], now, &fits);
    }
    return fits;
}

static sluice_status add_repeat(imp_job *job, imp_repeated_names *repeats, const imp_repeated_name *repeat,
                                sluice_error *err)
{
    PF_TRY(PF_ARENA_RESERVE(&job->arena, repeats, 1, err));
    repeats->items[repeats->count++] = *repeat;
    return SLUICE_OK;
}

/* Adds the groups of a file that fit no repeat of the reading: those of several columns, or else the single ones whose name has been
 * repeated. */
static sluice_status add_groups(imp_job *job, const imp_repeated_names *groups, bool are_single,
                                const imp_reading *earlier, imp_reading *reading, sluice_error *err)
{
    for (size_t i = 0; i < groups->count; i++) {
        const imp_repeated_name *now = &groups->items[i];
        bool fits;
        const bool was_repeated =
            compare_group(earlier, groups, now, &fits) != NULL || find_repeat(&reading->repeated, now->column);
        (void)compare_group(reading, groups, now, &fits);
        if (!fits && (are_single ? was_repeated : now->properties.count > 1))
            PF_TRY(add_repeat(job, &reading->repeated, now, err));
    }
    return SLUICE_OK;
}

sluice_status imp_observe_repeats(imp_job *job, const imp_table *const *parts, size_t count, imp_reading *reading,
                                  sluice_error *err)
{
    const imp_reading earlier = *reading;
    imp_repeated_names *files;

    IMP_NEW(job, files, count);
    for (size_t i = 0; i < count; i++)
        PF_TRY(group_columns(job, parts[i], &files[i], err));
    reading->repeated = (imp_repeated_names){0};
    for (size_t i = 0; i < earlier.repeated.count; i++)
        if (still_holds(&earlier, &earlier.repeated.items[i], files, count))
            PF_TRY(add_repeat(job, &reading->repeated, &earlier.repeated.items[i], err));
    for (size_t i = 0; i < count; i++)
        PF_TRY(add_groups(job, &files[i], false, &earlier, reading, err));
    for (size_t i = 0; i < count; i++)
        PF_TRY(add_groups(job, &files[i], true, &earlier, reading, err));
    return SLUICE_OK;
}
