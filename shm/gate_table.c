/*
 * Enters, leaves and orphans gates (see shm/gate_table.h). gate_user.c does the waiting.
 *
 * Every change is an edit of a bounded number of words, under the gates latch. A worker registers as a waiter under the
 * latch before it sleeps on the gate's futex, so a gate without registered waiters needs no wake-up. A worker that
 * finds no waiter and no conflicting holder enters without registering.
 */
#include "shm/gate_table.h"
#include "platform/check.h"
#include <string.h>

#define TURN_NS (SHM_TURN_MS * INT64_C(1000000))

static shm_holder *holder_of(const shm_region *region, uint32_t slot)
{
    return (shm_holder *)(void *)(region->holders + slot * region->holder_stride);
}

void shm_gates_init(shm_region *region)
{
    lk_latch_init(&region->gates->latch);
    region->gates->gate_count = region->config.gates;
    region->gates->holder_count = region->config.workers;
    region->gates->holds_per_worker = region->config.holds;
}

/* ---- check and repair ---- */

static uint64_t gate_of(uint64_t held)
{
    return held / 2;
}

static bool is_exclusive(uint64_t held)
{
    return held % 2 != 0;
}

static bool check_holder(const shm_region *region, uint32_t slot)
{
    const shm_holder *holder = holder_of(region, slot);
    const shm_gate *gates = region->gates->gates;
    if (holder->held_count > region->config.holds || holder->waits_for > region->config.gates ||
        holder->waits_exclusive > 1)
        return false;
    if (holder->waits_for != 0) {
        const shm_gate *gate = &gates[holder->waits_for - 1];
        if (gate->used == 0 || holder->wait_ticket == 0 || holder->wait_ticket > gate->next_ticket)
            return false;
    }
    for (uint64_t i = 0; i < holder->held_count; i++) {
        if (gate_of(holder->held[i]) >= region->config.gates || gates[gate_of(holder->held[i])].used == 0)
            return false;
        for (uint64_t j = 0; j < i; j++) {
            if (gate_of(holder->held[j]) == gate_of(holder->held[i]))
                return false;
        }
    }
    return true;
}

typedef struct gate_users { /* the holders and waiters of one gate */
    uint32_t shared, exclusive;
    uint32_t holder; /* the slot of one holder */
    uint32_t waiting;
    uint32_t front; /* the waiting slot with the lowest ticket, if there is one */
} gate_users;

static inline gate_users users_of(const shm_region *region, uint64_t gate)
{
    gate_users found = {0};
    for (uint32_t slot = 0; slot < region->config.workers; slot++) {
        const shm_holder *holder = holder_of(region, slot);
        for (uint64_t i = 0; i < holder->held_count; i++) {
            if (gate_of(holder->held[i]) != gate)
                continue;
            found.exclusive += is_exclusive(holder->held[i]);
            found.shared += !is_exclusive(holder->held[i]);
            found.holder = slot;
        }
        if (holder->waits_for != gate + 1)
            continue;
        if (found.waiting == 0 || holder->wait_ticket < holder_of(region, found.front)->wait_ticket)
            found.front = slot;
        found.waiting++;
    }
    return found;
}

static bool admits(const gate_users *at, bool exclusive)
{
    return at->exclusive == 0 && (!exclusive || at->shared == 0);
}

static bool same_key(const shm_gate *gate, const lk_gate_key *key)
{
    return gate->kind == (uint64_t)key->kind && gate->incarnation == key->incarnation &&
           (key->kind != LK_GATE_TABLE || gate->table == key->table);
}

bool shm_gates_check(const shm_region *region)
{
    const shm_gates *table = region->gates;
    if (table->intent.phase != 0 || table->reach > region->config.gates || table->gate_count != region->config.gates ||
        table->holder_count != region->config.workers || table->holds_per_worker != region->config.holds)
        return false;
    for (uint32_t slot = 0; slot < region->config.workers; slot++) {
        if (!check_holder(region, slot))
            return false;
    }
    for (uint64_t i = 0; i < region->config.gates; i++) {
        const shm_gate *gate = &table->gates[i];
        gate_users at = users_of(region, i);
        bool idle = at.shared + at.exclusive + at.waiting == 0 && gate->orphaned == 0;
        if (gate->used > 1 || (gate->used != 0 && i >= table->reach) || gate->orphaned > 1 ||
            (gate->used != 0) == idle || at.exclusive > 1 || (at.exclusive == 1 && at.shared > 0))
            return false;
        lk_gate_key key = {(lk_gate_kind)gate->kind, gate->incarnation, gate->table, false};
        for (uint64_t j = 0; gate->used != 0 && j < i; j++) {
            if (table->gates[j].used != 0 && same_key(&table->gates[j], &key))
                return false;
        }
    }
    return true;
}

bool shm_gates_repair(void *context)
{
    shm_region *region = context;
    const shm_section_entry *last = &region->header->sections[SHM_HOLDERS];
    size_t length = (size_t)(last->offset + last->count * last->stride - region->header->sections[SHM_GATES].offset);
    if (shm_edit_undo(&region->gates->intent, region->gates, length) && shm_gates_check(region))
        return true;
    shm_region_poison(region);
    return false;
}

/* ---- changes, under the latch ---- */

static sluice_status latch(shm_region *region, sluice_error *err)
{
    return shm_latch_take(region, &region->gates->latch, LK_RANK_LATCH_GATES, shm_gates_repair, err);
}

/* Takes the latch unless the token was revoked, so that a fenced worker that is still running changes nothing. */
static inline sluice_status latch_as(shm_region *region, const shm_token *token, sluice_error *err)
{
    PF_TRY(latch(region, err));
    if (shm_token_holds(region, token))
        return SLUICE_OK;
    lk_latch_release(&region->gates->latch, LK_RANK_LATCH_GATES);
    return pf_fail(err, SLUICE_FENCED, "this worker's token was revoked");
}

static void unlatch(shm_region *region)
{
    PF_ASSERT(region->gates->intent.phase == 0);
    lk_latch_release(&region->gates->latch, LK_RANK_LATCH_GATES);
}

static void begin_edit(shm_region *region, shm_edit *edit, shm_operation operation)
{
    PF_ASSERT(lk_latch_owner(&region->gates->latch) != 0);
    shm_edit_begin(edit, &region->gates->intent, region->gates, operation);
}

/* The index of this key's gate, or config.gates if it has none. */
static uint64_t find_gate(const shm_region *region, const lk_gate_key *key)
{
    const shm_gate *gates = region->gates->gates;
    uint64_t reach = region->gates->reach, i = 0;
    while (i < reach && !(gates[i].used != 0 && same_key(&gates[i], key)))
        i++;
    return i < reach ? i : region->config.gates;
}

static uint64_t find_free(const shm_region *region)
{
    uint64_t i = 0;
    while (i < region->config.gates && region->gates->gates[i].used != 0)
        i++;
    return i;
}

static void set_operation(shm_edit *edit, shm_word words[2], const pf_id *operation)
{
    uint64_t halves[2];
    memcpy(halves, operation->bytes, sizeof halves);
    shm_set(edit, &words[0], halves[0]);
    shm_set(edit, &words[1], halves[1]);
}

static pf_id get_operation(const shm_word words[2])
{
    pf_id operation;
    uint64_t halves[2] = {words[0], words[1]};
    memcpy(operation.bytes, halves, sizeof halves);
    return operation;
}

/* Ticket numbers continue from the entry's last use, so that a new ticket cannot match a stale turn_ticket. */
static void open_gate(shm_region *region, shm_edit *edit, uint64_t index, const lk_gate_key *key)
{
    shm_gate *gate = &region->gates->gates[index];
    PF_ASSERT(gate->used == 0);
    if (index >= region->gates->reach)
        shm_set(edit, &region->gates->reach, index + 1);
    shm_set(edit, &gate->kind, (uint64_t)key->kind);
    shm_set(edit, &gate->incarnation, key->incarnation);
    shm_set(edit, &gate->table, key->kind == LK_GATE_TABLE ? key->table : 0);
    shm_set(edit, &gate->used, 1);
}

/* Call it inside the edit that removed a holder or a waiter. Returns whether the gate still has waiters. */
static bool free_if_idle(shm_region *region, shm_edit *edit, uint64_t index)
{
    shm_gate *gate = &region->gates->gates[index];
    gate_users at = users_of(region, index);
    if (at.shared + at.exclusive + at.waiting == 0 && gate->orphaned == 0)
        shm_set(edit, &gate->used, 0);
    return at.waiting > 0;
}

static void list_as_waiter(shm_edit *edit, shm_gate *gate, uint64_t index, shm_holder *me, const lk_gate_key *key)
{
    PF_ASSERT(gate->used != 0 && me->waits_for == 0);
    shm_set(edit, &gate->next_ticket, gate->next_ticket + 1);
    shm_set(edit, &me->wait_ticket, gate->next_ticket);
    shm_set(edit, &me->waits_exclusive, key->exclusive);
    shm_set(edit, &me->waits_for, index + 1);
}

static void enter(shm_edit *edit, shm_gate *gate, uint64_t index, shm_holder *me, const lk_gate_key *key,
                  const pf_id *operation)
{
    PF_ASSERT(gate->used != 0 && (me->waits_for == 0 || me->waits_for == index + 1));
    set_operation(edit, me->operation, operation);
    shm_set(edit, &me->waits_for, 0);
    shm_set(edit, &me->held[me->held_count], index * 2 + key->exclusive);
    shm_set(edit, &me->held_count, me->held_count + 1);
    shm_set(edit, &gate->turn_ticket, 0);
}

/* The first waiter could enter, but has not. Starts timing its turn, or moves it to the back once that has expired. */
static void time_the_turn(shm_region *region, uint64_t index, uint32_t front, int64_t now_ns)
{
    shm_gate *gate = &region->gates->gates[index];
    shm_holder *waiter = holder_of(region, front);
    shm_edit edit;
    PF_ASSERT(waiter->waits_for == index + 1);
    if (now_ns == SHM_NOW)
        now_ns = pf_monotonic_ns();
    begin_edit(region, &edit, SHM_OP_GATE_PASS);
    if (gate->turn_ticket != waiter->wait_ticket) {
        shm_set(&edit, &gate->turn_since_ns, (uint64_t)now_ns);
        shm_set(&edit, &gate->turn_ticket, waiter->wait_ticket);
    } else if (now_ns - (int64_t)gate->turn_since_ns > TURN_NS) {
        shm_set(&edit, &gate->next_ticket, gate->next_ticket + 1);
        shm_set(&edit, &waiter->wait_ticket, gate->next_ticket);
        shm_set(&edit, &gate->turn_ticket, 0);
    }
    shm_edit_commit(&edit);
}

/* Finds the key's entry, or a free one (*ret_fresh). Fails if this worker cannot hold that gate. */
static sluice_status find_entry(shm_region *region, uint32_t slot, const lk_gate_key *key, uint64_t *ret_index,
                                bool *ret_fresh, sluice_error *err)
{
    const shm_holder *me = holder_of(region, slot);
    uint64_t index = find_gate(region, key);
    bool fresh = index == region->config.gates;
    if (fresh)
        index = find_free(region);
    *ret_index = index;
    *ret_fresh = fresh;
    if (!fresh && me->waits_for == index + 1)
        return SLUICE_OK;
    if (index == region->config.gates)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the gate table is full: %u gates", region->config.gates);
    if (me->held_count == region->config.holds)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a write holds at most %u gates", region->config.holds);
    for (uint64_t i = 0; i < me->held_count; i++) {
        if (gate_of(me->held[i]) == index && !fresh)
            return pf_fail(err, SLUICE_INTERNAL, "a gate is entered once by one worker");
    }
    PF_ASSERT(me->waits_for == 0);
    return SLUICE_OK;
}

/* Decides whether this worker may enter a gate that is in use. If not, registers it as a waiter, and `answer` has
 * the futex to wait on. *ret_more: it may enter, and other waiters follow it. */
static bool has_turn(shm_region *region, uint32_t slot, uint64_t index, const lk_gate_key *key, int64_t now_ns,
                     shm_gate_answer *answer, bool *ret_more)
{
    shm_gate *gate = &region->gates->gates[index];
    shm_holder *me = holder_of(region, slot);
    gate_users at = users_of(region, index);
    if (at.waiting == 0 && admits(&at, key->exclusive))
        return true;
    if (me->waits_for == 0) {
        shm_edit edit;
        begin_edit(region, &edit, SHM_OP_GATE_ENTER);
        list_as_waiter(&edit, gate, index, me, key);
        shm_edit_commit(&edit);
        at = users_of(region, index);
    }
    answer->sequence = &gate->sequence;
    answer->seen = shm_sequence(&gate->sequence);
    if (at.shared + at.exclusive > 0)
        answer->holder_operation = get_operation(holder_of(region, at.holder)->operation);
    if (!admits(&at, holder_of(region, at.front)->waits_exclusive != 0))
        return false;
    if (at.front != slot) {
        time_the_turn(region, index, at.front, now_ns);
        return false;
    }
    *ret_more = at.waiting > 1;
    return true;
}

sluice_status shm_gate_try(shm_region *region, const shm_token *token, const lk_gate_key *key, const pf_id *operation,
                           int64_t now_ns, shm_gate_answer *ret_answer, sluice_error *err)
{
    uint64_t index;
    bool fresh = false, others = false;
    shm_edit edit;
    *ret_answer = (shm_gate_answer){0};
    PF_TRY(latch_as(region, token, err));
    sluice_status status = find_entry(region, token->slot, key, &index, &fresh, err);
    if (status == SLUICE_OK && (fresh || has_turn(region, token->slot, index, key, now_ns, ret_answer, &others))) {
        shm_gate *gate = &region->gates->gates[index];
        begin_edit(region, &edit, SHM_OP_GATE_ENTER);
        if (fresh)
            open_gate(region, &edit, index, key);
        enter(&edit, gate, index, holder_of(region, token->slot), key, operation);
        shm_edit_commit(&edit);
        ret_answer->entered = true;
        ret_answer->orphaned = gate->orphaned != 0;
        if (ret_answer->orphaned)
            ret_answer->orphan_operation = get_operation(gate->orphan_operation);
    }
    unlatch(region);
    if (others) /* the next waiter may be able to share the gate */
        shm_wake(&region->gates->gates[index].sequence);
    return status;
}

sluice_status shm_gate_give_up(shm_region *region, const shm_token *token, sluice_error *err)
{
    shm_edit edit;
    PF_TRY(latch_as(region, token, err));
    shm_holder *me = holder_of(region, token->slot);
    uint64_t waited_for = me->waits_for;
    bool others = false;
    if (waited_for != 0) {
        begin_edit(region, &edit, SHM_OP_GATE_LEAVE);
        shm_set(&edit, &me->waits_for, 0);
        others = free_if_idle(region, &edit, waited_for - 1);
        shm_edit_commit(&edit);
    }
    unlatch(region);
    if (others)
        shm_wake(&region->gates->gates[waited_for - 1].sequence);
    return SLUICE_OK;
}

/* The index of this key's gate in me->held, or held_count if the worker does not hold it. */
static uint64_t find_hold(const shm_region *region, const shm_holder *me, const lk_gate_key *key)
{
    uint64_t i = 0;
    while (i < me->held_count && !same_key(&region->gates->gates[gate_of(me->held[i])], key))
        i++;
    return i;
}

sluice_status shm_gate_settle(shm_region *region, const shm_token *token, const lk_gate_key *key, sluice_error *err)
{
    shm_edit edit;
    PF_TRY(latch_as(region, token, err));
    shm_holder *me = holder_of(region, token->slot);
    uint64_t hold = find_hold(region, me, key);
    PF_ALWAYS(hold < me->held_count);
    begin_edit(region, &edit, SHM_OP_GATE_SETTLE);
    shm_set(&edit, &region->gates->gates[gate_of(me->held[hold])].orphaned, 0);
    shm_edit_commit(&edit);
    unlatch(region);
    return SLUICE_OK;
}

sluice_status shm_gate_leave(shm_region *region, const shm_token *token, const lk_gate_key *key, sluice_error *err)
{
    shm_edit edit;
    PF_TRY(latch_as(region, token, err));
    shm_holder *me = holder_of(region, token->slot);
    uint64_t hold = find_hold(region, me, key);
    PF_ALWAYS(hold < me->held_count);
    uint64_t index = gate_of(me->held[hold]);
    begin_edit(region, &edit, SHM_OP_GATE_LEAVE);
    shm_set(&edit, &me->held[hold], me->held[me->held_count - 1]);
    shm_set(&edit, &me->held_count, me->held_count - 1);
    bool others = free_if_idle(region, &edit, index);
    shm_edit_commit(&edit);
    unlatch(region);
    if (others)
        shm_wake(&region->gates->gates[index].sequence);
    return SLUICE_OK;
}

/* ---- the supervisor ---- */

static void orphan_one(shm_region *region, shm_holder *dead)
{
    shm_edit edit;
    uint64_t held = dead->held[dead->held_count - 1];
    shm_gate *gate = &region->gates->gates[gate_of(held)];
    pf_id operation = get_operation(dead->operation);
    PF_ASSERT(gate->used != 0);
    begin_edit(region, &edit, SHM_OP_DEATH);
    set_operation(&edit, gate->orphan_operation, &operation);
    shm_set(&edit, &gate->orphaned, 1);
    shm_set(&edit, &dead->held_count, dead->held_count - 1);
    shm_edit_commit(&edit);
}

/* Each gate has an edit of its own, so an interrupted call can be repeated: it continues with the remaining gates. */
sluice_status shm_gates_bury(shm_region *region, uint32_t slot, sluice_error *err)
{
    shm_edit edit;
    PF_TRY(latch(region, err));
    shm_holder *dead = holder_of(region, slot);
    while (dead->held_count > 0)
        orphan_one(region, dead);
    if (dead->waits_for != 0) {
        begin_edit(region, &edit, SHM_OP_DEATH);
        uint64_t index = dead->waits_for - 1;
        shm_set(&edit, &dead->waits_for, 0);
        (void)free_if_idle(region, &edit, index); /* the caller wakes all waiters */
        shm_edit_commit(&edit);
    }
    unlatch(region);
    return SLUICE_OK;
}
