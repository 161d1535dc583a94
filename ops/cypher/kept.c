/* See ops/cypher/kept.h. */
#include "ops/cypher/kept.h"
#include "platform/test_clock.h"

#define IDLE_MS 30000 /* bounds how long an abandoned one keeps history from gc */

static op_kept_transaction remove_at(op_kept *kept, uint32_t index)
{
    const op_kept_transaction item = kept->items[index];
    memmove(kept->items + index, kept->items + index + 1, (--kept->count - index) * sizeof item);
    return item;
}

void op_kept_put(op_kept *kept, op_kept_transaction item)
{
    if (co_transaction_bytes(item.transaction) == 0) {
        co_transaction_close(item.transaction);
        return;
    }
    if (kept->count == OP_KEPT_MAX)
        co_transaction_close(remove_at(kept, 0).transaction);
    item.used_ns = pf_schedule_ns();
    kept->items[kept->count++] = item;
}

bool op_kept_take(op_kept *kept, op_kept_transaction *item)
{
    for (uint32_t i = 0; i < kept->count; i++) {
        const op_kept_transaction *each = &kept->items[i];
        if (pf_id_equal(&each->id, &item->id) && pf_id_equal(&each->operation, &item->operation) &&
            pf_sha256_equal(&each->branch, &item->branch) && (item->is_admins || !each->is_admins)) {
            *item = remove_at(kept, i);
            return true;
        }
    }
    return false;
}

void op_kept_close(op_kept *kept, const pf_id *operation)
{
    for (uint32_t i = kept->count; i-- > 0;) {
        if (pf_id_equal(&kept->items[i].operation, operation))
            co_transaction_close(remove_at(kept, i).transaction);
    }
}

void op_kept_trim(op_kept *kept, const pf_id *spared, uint64_t bytes)
{
    const int64_t idle_ns = IDLE_MS * INT64_C(1000000);
    for (uint32_t i = kept->count; i-- > 0;) {
        const op_kept_transaction *each = &kept->items[i];
        const size_t size = co_transaction_bytes(each->transaction);
        if (spared && pf_id_equal(&each->operation, spared))
            spared = NULL; /* an older one is of an earlier attempt */
        else if (size > bytes || pf_schedule_ns() - each->used_ns > idle_ns)
            co_transaction_close(remove_at(kept, i).transaction);
        else
            bytes -= size;
    }
}
