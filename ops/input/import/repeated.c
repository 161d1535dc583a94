/* See repeated.h. */
#include "ops/input/import/repeated.h"
#include "adapters/load/load_supplied.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/survey.h"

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

/* The property that a plan or inference has given a column, or "". Types that other files have made may disagree: "" too. */
static const char *find_filled_name(imp_job *job, const imp_table *table, uint32_t column)
{
    const imp_source *source = find_source(job, table);
    const char *name = "";

    if (job->entries)
        return find_planned_name(job, table, column);
    for (uint32_t i = 0; source && i < source->group_count; i++) {
        const imp_property *property = source->groups[i]->fields[column].property;
        if (property && name[0] && strcmp(property->name, name) != 0)
            return "";
        if (property)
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

/* The present name of a property that the reading has filled. It is the former one while any of its types still has that. */
static const char *find_present_name(const imp_job *job, const imp_reading *reading, const char *former)
{
    const imp_record *record = imp_recalled_record(job);
    const char *present = NULL;

    for (uint32_t i = 0; record && i < record->schema->type_count; i++) {
        const st_type_def *type = &record->schema->types[i];
        if (!imp_has_filled(reading, type))
            continue;
        if (st_type_find_property(type, former) >= 0)
            return former;
        if (!present)
            present = co_load_find_renamed(type, &record->columns, former);
    }
    return present ? present : former;
}

/* Copies a repeat of the reading, with the present names of its properties. */
static sluice_status follow_renames(imp_job *job, const imp_reading *reading, const imp_repeated_name *repeat,
                                    imp_repeated_name *ret_copy, sluice_error *err)
{
    imp_names names = {0};

    PF_TRY(PF_ARENA_RESERVE(&job->arena, &names, repeat->properties.count, err));
    for (size_t i = 0; i < repeat->properties.count; i++)
        names.items[names.count++] = find_present_name(job, reading, repeat->properties.items[i]);
    *ret_copy = (imp_repeated_name){repeat->column, names};
    return SLUICE_OK;
}

/* Does the group `now`, which is one of a file's `groups`, fit a repeat of the reading? */
static bool fits_repeat(const imp_job *job, const imp_reading *reading, const imp_repeated_names *groups,
                        const imp_repeated_name *now, const imp_repeated_name *before)
{
    const imp_names *names = &now->properties;
    size_t at = 0;

    for (size_t i = 0; i < before->properties.count; i++) {
        const char *name = find_present_name(job, reading, before->properties.items[i]);
        const imp_repeated_name *named = names->count < before->properties.count ? find_repeat(groups, name) : NULL;
        if (named && named != now)
            continue;
        if (at == names->count)
            return false;
        const char *filled = names->items[at++];
        if (name[0] && filled[0] && strcmp(name, filled) != 0)
            return false;
    }
    return at == names->count;
}

static bool is_repeat_of(const imp_repeated_name *before, const imp_repeated_names *groups,
                         const imp_repeated_name *now)
{
    return wk_is_loosely(&(wk_name){now->column, strlen(now->column)}, before->column) &&
           match_group(groups, before->column) == now;
}

/* The reading's first repeat of the group's name; NULL. */
static const imp_repeated_name *find_earlier(const imp_reading *reading, const imp_repeated_names *groups,
                                             const imp_repeated_name *now)
{
    for (size_t i = 0; i < reading->repeated.count; i++)
        if (is_repeat_of(&reading->repeated.items[i], groups, now))
            return &reading->repeated.items[i];
    return NULL;
}

/* Does the group fit any repeat of the reading? There are several if the parts of a dump differ. */
static bool fits_reading(const imp_job *job, const imp_reading *reading, const imp_repeated_names *groups,
                         const imp_repeated_name *now)
{
    for (size_t i = 0; i < reading->repeated.count; i++) {
        const imp_repeated_name *before = &reading->repeated.items[i];
        if (is_repeat_of(before, groups, now) && fits_repeat(job, reading, groups, now, before))
            return true;
    }
    return false;
}

const char *imp_recall_repeated_property(imp_job *job, const imp_table *table, uint32_t column)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    size_t count = 0, rank = 0;

    if (!reading || reading->repeated.count == 0)
        return "";
    const char *name = find_asked_name(job, table, column);
    const imp_repeated_name *repeat = find_repeat(&reading->repeated, name);
    for (uint32_t i = 0; repeat && i < table->count; i++) {
        if (i == column)
            rank = count;
        count += strcmp(find_asked_name(job, table, i), name) == 0;
    }
    return repeat && count == repeat->properties.count ? repeat->properties.items[rank] : "";
}

/* ---- readings that have recorded no repeat ---- */

static bool is_only_reading(const imp_record *record, const st_type_def *type)
{
    size_t count = 0;

    for (size_t i = 0; i < record->readings.count; i++)
        count += imp_has_filled(&record->readings.items[i], type);
    return count == 1;
}

/* Lists the group's name, if the type has that property, and each later property that may be named after a column's position, such
 * as x_3. A user's own name may end with a number too. So unless the file repeats the name, the number must not be too low. */
static sluice_status list_numbered(imp_job *job, const imp_table *table, const st_type_def *type,
                                   const imp_repeated_name *now, imp_names *names, sluice_error *err)
{
    for (uint32_t i = 0; i < type->property_count; i++) {
        const char *name = type->properties[i].name;
        bool is_listed = strcmp(name, now->column) == 0;
        if (names->count > 0 && imp_is_numbered(name, now->column, "_")) {
            const unsigned long position = strtoul(strrchr(name, '_') + 1, NULL, 10);
            const bool is_too_low = now->properties.count == 1 && position < i + (type->edge ? 3 : 1);
            is_listed = !is_too_low && position <= type->property_count + table->count;
        }
        if (!is_listed)
            continue;
        PF_TRY(PF_ARENA_RESERVE(&job->arena, names, 1, err));
        names->items[names->count++] = name;
    }
    return SLUICE_OK;
}

/* Release 0.6.0 recorded no repeats, so the properties of the types that only this reading has filled stand for one. */
static sluice_status presume_repeat(imp_job *job, const imp_table *table, const imp_reading *reading,
                                    const imp_repeated_name *now, imp_names *ret_properties, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    *ret_properties = (imp_names){0};
    for (size_t i = 0; i < (reading->type ? 1 : reading->filled.count); i++) {
        const st_type_def *type = reading->type ? reading->type : reading->filled.items[i].type;
        imp_names names = {0};
        if (is_only_reading(record, type))
            PF_TRY(list_numbered(job, table, type, now, &names, err));
        if (names.count > ret_properties->count)
            *ret_properties = names;
    }
    return SLUICE_OK;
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

    for (size_t i = 0; i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        if (!find_earlier(reading, groups, now) || !may_share_table(job, reading, table))
            continue;
        if (reading->file == file)
            return reading;
        if (!latest || reading->order > latest->order)
            latest = reading;
    }
    if (!latest || !recalled || recalled->file != file)
        return latest;
    const bool has_old_labelled_rows = !recalled->type && !recalled->knows_supplied; /* see may_be_shifted */
    return has_old_labelled_rows || was_supplied(job, table, now->column) ? NULL : latest;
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

static const char *describe_change(imp_job *job, const imp_repeated_name *now, const imp_repeated_name *before)
{
    return imp_format(job,
                      "it has %s, but an earlier file had %s, so a column may fill the wrong property; "
                      "name each of them after its property",
                      describe(job, now), describe(job, before));
}

/* In a file with several types, release 0.6.0 gave the plain name to the first of the columns in which a type had a value. Could a
 * stored value of the table's types be from such a file? */
static bool may_be_shifted(const imp_job *job, const imp_table *table, const imp_repeated_name *now)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; now->properties.count > 1 && i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        for (size_t t = 0; !reading->type && t < reading->filled.count; t++)
            if (st_type_find_property(reading->filled.items[t].type, now->column) >= 0 &&
                may_share_table(job, reading, table))
                return true;
    }
    return false;
}

/* Do several columns all fill the property of their name? Then the nodes have one of them, and the edges another. */
static bool is_split_by_kind(const imp_repeated_name *now)
{
    for (size_t i = 0; i < now->properties.count; i++)
        if (strcmp(now->properties.items[i], now->column) != 0)
            return false;
    return now->properties.count > 1;
}

/* Leaves *ret_text as it is if the group fits. */
static sluice_status compare_unrecorded(imp_job *job, const imp_table *table, const imp_repeated_names *groups,
                                        const imp_repeated_name *now, const char **ret_text, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    imp_repeated_name before = {.column = now->column};

    if (is_split_by_kind(now))
        return SLUICE_OK;
    if (now->properties.count > 1 && was_supplied(job, table, now->column)) {
        *ret_text = describe_change(job, now, &(imp_repeated_name){now->column, {.count = 1}});
    } else if (may_be_shifted(job, table, now)) {
        *ret_text = imp_format(job,
                               "it has %s, but the stored values of %s may be from any of them; import the complete "
                               "file once with --mode sync --evolve --allow reading-changed",
                               describe(job, now), now->column);
    } else if (reading && !reading->knows_supplied) {
        PF_TRY(presume_repeat(job, table, reading, now, &before.properties, err));
        if (before.properties.count > 0 && !fits_repeat(job, reading, groups, now, &before))
            *ret_text = describe_change(job, now, &before);
    }
    return SLUICE_OK;
}

sluice_status imp_compare_repeats(imp_job *job, const imp_table *table, const char **ret_text, sluice_error *err)
{
    const uint64_t file = imp_file_hash(job, table->given.path);
    imp_repeated_names groups = {0};

    *ret_text = NULL;
    if (checks_repeats(job))
        PF_TRY(group_columns(job, table, &groups, err));
    for (size_t i = 0; i < groups.count && !*ret_text; i++) {
        const imp_repeated_name *now = &groups.items[i];
        const imp_reading *reading = choose_reading(job, table, file, &groups, now);
        if (!reading) {
            PF_TRY(compare_unrecorded(job, table, &groups, now, ret_text, err));
        } else if (!fits_reading(job, reading, &groups, now)) {
            imp_repeated_name before;
            PF_TRY(follow_renames(job, reading, find_earlier(reading, &groups, now), &before, err));
            *ret_text = describe_change(job, now, &before);
        }
    }
    return SLUICE_OK;
}

/* ---- remembering ---- */

/* Does each file either lack the repeat's name, or fit the reading in it? */
static bool still_holds(const imp_job *job, const imp_reading *reading, const imp_repeated_name *repeat,
                        const imp_repeated_names *files, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const imp_repeated_name *now = match_group(&files[i], repeat->column);
        if (now && !fits_reading(job, reading, &files[i], now))
            return false;
    }
    return true;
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
        const bool was_repeated = find_earlier(earlier, groups, now) || find_repeat(&reading->repeated, now->column);
        const bool is_wanted = are_single ? was_repeated : now->properties.count > 1;
        if (is_wanted && !fits_reading(job, reading, groups, now))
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
    for (size_t i = 0; i < earlier.repeated.count; i++) {
        imp_repeated_name kept; /* the loader forgets a former name once no file uses it */
        PF_TRY(follow_renames(job, &earlier, &earlier.repeated.items[i], &kept, err));
        if (still_holds(job, &earlier, &kept, files, count))
            PF_TRY(add_repeat(job, &reading->repeated, &kept, err));
    }
    for (size_t i = 0; i < count; i++)
        PF_TRY(add_groups(job, &files[i], false, &earlier, reading, err));
    for (size_t i = 0; i < count; i++)
        PF_TRY(add_groups(job, &files[i], true, &earlier, reading, err));
    return SLUICE_OK;
}
