/*
 * Reads the gate table without its latch, for monitoring (see shm/gate_table.h). Each word is read atomically, but the
 * table may change between two reads. So every count is checked against the table's bounds.
 */
#include "shm/gate_table.h"

uint32_t shm_gates_status(const shm_region *region, shm_gate_status *statuses, uint32_t most)
{
    uint32_t count = 0;
    for (uint32_t at = 0; at < region->config.gates && count < most; at++) {
        const shm_gate *gate = &region->gates->gates[at];
        shm_gate_status status = {.kind = (lk_gate_kind)gate->kind,
                                  .incarnation = gate->incarnation,
                                  .table = gate->table,
                                  .orphaned = gate->orphaned != 0};
        if (gate->used == 0 || gate->kind > LK_GATE_TABLE)
            continue;
        for (uint32_t slot = 0; slot < region->config.workers; slot++) {
            const shm_holder *holder =
                (const shm_holder *)(const void *)(region->holders + slot * region->holder_stride);
            uint64_t held = holder->held_count < region->config.holds ? holder->held_count : region->config.holds;
            status.waiters += holder->waits_for == (uint64_t)at + 1;
            for (uint64_t i = 0; i < held; i++) {
                status.holders += holder->held[i] / 2 == at;
                status.exclusive |= holder->held[i] == (uint64_t)at * 2 + 1;
            }
        }
        statuses[count++] = status;
    }
    return count;
}
