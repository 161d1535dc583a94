/*
 * Encoded plans, by which a member of the commit queue encodes its own rows (coord/queue/combine.h).
 *
 * A member does not follow the log, so it plans on a base without rows. The read set lists all that this plan assumes: that
 * some keys and unique values are absent, and that the endpoints of its edges exist. The leader tests those hashes on its
 * base. If they hold, planning there would give the same edits, so it takes them as they are. Otherwise it plans the text.
 *
 * That serves inserts. Any other change needs the stored row, so its plan fails or has reads that no hash can confirm.
 *
 * The encoding is never stored. It has the schema's identity, the reads, the gates, the number of inserted rows, the edits and
 * the change sets. The last two are as in a row record.
 */
#ifndef COORD_STAGES_ENCODED_PLAN_H
#define COORD_STAGES_ENCODED_PLAN_H

#include "coord/stages/step.h"

typedef enum co_plan_fate {
    CO_PLAN_ADOPTED,
    CO_PLAN_REFUTED, /* a read does not hold on the base */
    CO_PLAN_OUTDATED /* it is for another schema */
} co_plan_fate;

typedef struct co_offered_plan {
    const void *bytes;
    size_t length;
    co_plan_fate fate; /* set by co_plan_adopt */
} co_offered_plan;

/* Appends the plan of a write on an empty snapshot. RESOURCE_LIMIT if it is not such a plan of inserts. */
sluice_status co_plan_encode_offer(const co_write *write, pf_buffer *buffer, sluice_error *err);
/* In place of the plan step. Unless the plan is adopted, the write is unchanged. CORRUPT if it is malformed. */
sluice_status co_plan_adopt(co_write *write, co_offered_plan *offered, sluice_error *err);

#endif
