/* The queue file (coord/queue/queue.h): the board in the first block, then one block per slot for its offer and its note. */
#include "coord/queue/queue.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include <stdio.h>
#include <string.h>

#define VERSION        6u /* a leader declines offers of any other version */
#define BLOCK          PF_MEMORY_BLOCK
#define PATH_ROOM      96u
#define FIRST_READ     512u                 /* holds most offers */
#define KEPT_SLOTS     (CO_QUEUE_SLOTS / 2) /* so that idle handles never have them all */
#define CROWDED_ROUNDS 256u                 /* after a member has found no slot, in which no slot is kept */

enum { BYTE_LEADER, BYTE_SLOTS };
#define TOKEN_FIRST   (UINT64_C(1) << 61)
#define TOKENS_LOCKED (UINT64_C(1) << 20) /* with one call */

typedef struct sealed_note {
    pf_xxh128 check; /* of what follows */
    uint64_t token;
    co_note note;
} sealed_note;
#define NOTE_AT(slot) (BLOCK * ((slot) + 2) - sizeof(sealed_note))

static_assert(sizeof(co_queue_board) <= BLOCK && sizeof(co_queue_offer) + sizeof(sealed_note) <= BLOCK,
              "each fits its block");
static_assert(CO_QUEUE_SLOTS + 1 == PF_MEMORY_BLOCKS, "the board and the offers are mapped");

static sluice_status try_byte(co_queue *queue, uint64_t byte, bool *ret_taken, sluice_error *err)
{
    sluice_status status = pf_lock(queue->file, queue->first_lock + byte, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err);
    *ret_taken = status == SLUICE_OK;
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static uint32_t wake_bit(uint32_t slot)
{
    return UINT32_C(1) << slot % 32;
}

static size_t token_at(uint32_t slot)
{
    return offsetof(co_queue_board, tokens) + slot * sizeof(uint64_t);
}

/* Reads these bytes of the board into the handle's copy. */
static sluice_status read_board(co_queue *queue, size_t offset, size_t length, sluice_error *err)
{
    return pf_file_memory_read(&queue->memory, offset, (uint8_t *)&queue->board + offset, length, err);
}

static sluice_status write_board(co_queue *queue, size_t offset, size_t length, sluice_error *err)
{
    return pf_file_memory_write(&queue->memory, offset, (const uint8_t *)&queue->board + offset, length, err);
}

static sluice_status read_reply(co_queue *queue, sluice_error *err)
{
    const size_t offset = offsetof(co_queue_board, replies) + queue->slot * sizeof(co_queue_reply);
    return read_board(queue, offset, sizeof(co_queue_reply), err);
}

/* Asks busy handles to keep no slot, and chooses the line to wait in. An idle handle never leaves a slot that it has kept. */
static sluice_status join_line(co_queue *queue, sluice_error *err)
{
    queue->board.crowded_until = queue->board.round + CROWDED_ROUNDS;
    PF_TRY(write_board(queue, offsetof(co_queue_board, crowded_until), sizeof queue->board.crowded_until, err));
    PF_TRY(read_board(queue, token_at(queue->slot), sizeof(uint64_t), err));
    PF_TRY(read_reply(queue, err));
    if (queue->slot < KEPT_SLOTS && !co_queue_is_waiting(queue, queue->slot))
        queue->slot += KEPT_SLOTS;
    return SLUICE_OK;
}

/* Low slots are preferred, since those can be kept. */
static sluice_status take_slot(co_queue *queue, bool *ret_taken, sluice_error *err)
{
    PF_TRY(try_byte(queue, BYTE_SLOTS + queue->slot, ret_taken, err));
    for (uint32_t slot = 0; slot < CO_QUEUE_SLOTS && !*ret_taken && !queue->crowded; slot++) {
        queue->slot = slot;
        PF_TRY(try_byte(queue, BYTE_SLOTS + slot, ret_taken, err));
    }
    if (!*ret_taken && !queue->crowded)
        queue->slot = queue->id % CO_QUEUE_SLOTS;
    queue->crowded |= !*ret_taken;
    if (*ret_taken)
        return SLUICE_OK;
    const uint32_t tried = queue->slot;
    PF_TRY(join_line(queue, err));
    if (queue->slot == tried)
        return SLUICE_OK;
    PF_TRY(read_board(queue, token_at(queue->slot), sizeof(uint64_t), err));
    return try_byte(queue, BYTE_SLOTS + queue->slot, ret_taken, err);
}

static void find_path(uint64_t incarnation, char ret_path[PATH_ROOM])
{
    char directory[64];
    st_branch_folder(incarnation, directory);
    (void)snprintf(ret_path, PATH_ROOM, "%s/queue", directory);
}

bool co_queue_is_occupied(pf_volume *volume, uint64_t incarnation)
{
    char path[PATH_ROOM];
    pf_file *file = NULL;
    bool vacant = true;
    find_path(incarnation, path);
    bool tested = pf_open(volume, path, PF_WRITE, &file, NULL) == SLUICE_OK &&
                  pf_lock_is_free(file, BYTE_LEADER, BYTE_SLOTS + CO_QUEUE_SLOTS, &vacant, NULL) == SLUICE_OK;
    (void)pf_close(file, NULL); /* nothing was written */
    return tested && !vacant;
}

static sluice_status open_in_directory(pf_volume *volume, uint64_t incarnation, co_queue *queue, sluice_error *err)
{
    char path[PATH_ROOM];
    find_path(incarnation, path);
    if (pf_create(volume, path, &queue->file, NULL) != SLUICE_OK)
        PF_TRY(pf_open(volume, path, PF_WRITE, &queue->file, err));
    return pf_file_memory_open(queue->file, &queue->memory, err);
}

static sluice_status open_in_cache(pf_volume *volume, uint64_t incarnation, co_queue *queue, sluice_error *err)
{
    PF_TRY(st_shared_file_open(volume, incarnation, &queue->shared, err));
    queue->file = queue->shared.file;
    queue->first_lock = ST_SHARED_FIRST_LOCK;
    return pf_file_memory_open(queue->file, &queue->memory, err);
}

sluice_status co_queue_open(pf_volume *volume, uint64_t incarnation, co_queue *queue, sluice_error *err)
{
    const sluice_status status = st_is_bucket(volume) ? open_in_cache(volume, incarnation, queue, err)
                                                      : open_in_directory(volume, incarnation, queue, err);
    if (status != SLUICE_OK) {
        co_queue_close(queue);
        return status;
    }
    const uint64_t random = pf_random_u64();
    queue->next_token = TOKEN_FIRST + random % (TOKEN_FIRST / 2);
    queue->id = (uint32_t)(random >> 32) | UINT32_C(1) << 31;
    queue->slot = 0;
    queue->crowded = false;
    return SLUICE_OK;
}

void co_queue_close(co_queue *queue)
{
    pf_file_memory_close(&queue->memory);
    if (queue->shared.file)
        st_shared_file_close(&queue->shared);
    else
        (void)pf_close(queue->file, NULL); /* nothing in it has to be durable */
    queue->file = NULL;
    queue->token = queue->locked_until = 0;
    queue->reply_count = 0;
}

/* The round comes first: a member that has read the new one sleeps until the next. */
sluice_status co_queue_read(co_queue *queue, sluice_error *err)
{
    PF_TRY(read_board(queue, 0, offsetof(co_queue_board, tokens), err));
    if (!queue->token)
        return read_board(queue, token_at(queue->slot), sizeof(uint64_t), err);
    return read_reply(queue, err);
}

static pf_xxh128 checksum(const void *message, size_t length)
{
    return pf_xxh128_of((const uint8_t *)message + sizeof(pf_xxh128), length - sizeof(pf_xxh128));
}

static bool is_intact(const void *message, size_t length)
{
    return pf_xxh128_equal(*(const pf_xxh128 *)message, checksum(message, length)) ||
           PF_SABOTAGE(queue_checksum_ignored);
}

static size_t offer_size(const co_queue_offer *offer)
{
    return offsetof(co_queue_offer, text) + offer->length + offer->message_size + offer->chore_size + offer->plan_size;
}

/* ---- members ---- */

sluice_status co_queue_post(co_queue *queue, co_queue_offer *offer, sluice_error *err)
{
    bool has_slot = queue->locked_until != 0;
    if (!has_slot)
        PF_TRY(take_slot(queue, &has_slot, err));
    if (!has_slot)
        return SLUICE_OK;
    if (queue->next_token >= queue->locked_until) {
        /* Shared, which spares the check of the file's identity: only a leader has to notice a replaced queue. */
        PF_TRY(pf_lock(queue->file, queue->next_token, TOKENS_LOCKED, PF_LOCK_SHARED, PF_AT_ONCE, err));
        queue->locked_until = queue->next_token + TOKENS_LOCKED;
    }
    offer->token = queue->next_token++;
    offer->version = VERSION;
    offer->check = checksum(offer, offer_size(offer));
    queue->token = queue->last_token = offer->token;
    PF_TRY(pf_file_memory_write(&queue->memory, BLOCK * (queue->slot + 1), offer, offer_size(offer), err));
    return pf_file_memory_write(&queue->memory, token_at(queue->slot), &queue->token, sizeof queue->token, err);
}

void co_queue_await_slot(co_queue *queue, pf_deadline deadline)
{
    uint32_t word;
    memcpy(&word, &queue->board.tokens[queue->slot], sizeof word);
    pf_file_memory_wait(&queue->memory, token_at(queue->slot), word, UINT32_MAX, deadline);
}

void co_queue_await_round(co_queue *queue, pf_deadline deadline)
{
    pf_file_memory_wait(&queue->memory, 0, queue->board.round, wake_bit(queue->slot), deadline);
}

const co_queue_reply *co_queue_own_reply(const co_queue *queue)
{
    const co_queue_reply *reply = &queue->board.replies[queue->slot];
    return queue->token && reply->token == queue->token && is_intact(reply, sizeof *reply) ? reply : NULL;
}

co_note co_queue_own_note(co_queue *queue)
{
    sealed_note sealed;
    bool intact =
        queue->board.replies[queue->slot].has_note &&
        pf_file_memory_read(&queue->memory, NOTE_AT(queue->slot), &sealed, sizeof sealed, NULL) == SLUICE_OK &&
        sealed.token == queue->token && is_intact(&sealed, sizeof sealed) && sealed.note.length <= CO_NOTE_MAX;
    return intact ? sealed.note : (co_note){0};
}

void co_queue_withdraw(co_queue *queue)
{
    if (!queue->locked_until)
        return;
    queue->token = queue->locked_until = 0;
    const uint64_t slots = queue->first_lock + BYTE_SLOTS;
    if (pf_unlock(queue->file, slots, 2 * TOKEN_FIRST - slots, NULL) != SLUICE_OK) {
        co_queue_close(queue);
        return;
    }
    queue->crowded = pf_file_memory_wake(&queue->memory, token_at(queue->slot), UINT32_MAX, 1);
    if (queue->crowded) /* the slot is the woken member's, and a random choice keeps the lines alike */
        queue->slot = (uint32_t)((queue->next_token * UINT64_C(0x9e3779b97f4a7c15)) >> 32) % CO_QUEUE_SLOTS;
}

void co_queue_keep_slot(co_queue *queue)
{
    const co_queue_reply *reply = co_queue_own_reply(queue);
    const bool is_crowded =
        read_board(queue, offsetof(co_queue_board, crowded_until), sizeof(uint32_t), NULL) != SLUICE_OK ||
        queue->board.crowded_until - queue->board.round - 1 < CROWDED_ROUNDS;
    PF_ALWAYS(reply && reply->generation > 0);
    if (is_crowded || queue->slot >= KEPT_SLOTS)
        co_queue_withdraw(queue);
    queue->token = 0;
}

/* ---- leaders ---- */

sluice_status co_queue_try_lead(co_queue *queue, bool *ret_leads, sluice_error *err)
{
    PF_TRY(try_byte(queue, BYTE_LEADER, ret_leads, err));
    return *ret_leads ? read_board(queue, 0, sizeof queue->board, err) : SLUICE_OK;
}

sluice_status co_queue_unlead(co_queue *queue, sluice_error *err)
{
    return pf_unlock(queue->file, queue->first_lock + BYTE_LEADER, 1, err);
}

uint64_t co_queue_newest_generation(const co_queue *queue)
{
    uint64_t newest = 0;
    for (uint32_t slot = 0; slot < CO_QUEUE_SLOTS; slot++)
        if (queue->board.replies[slot].generation > newest)
            newest = queue->board.replies[slot].generation;
    return newest;
}

sluice_status co_queue_read_tokens(co_queue *queue, sluice_error *err)
{
    return read_board(queue, offsetof(co_queue_board, tokens), sizeof queue->board.tokens, err);
}

bool co_queue_is_waiting(const co_queue *queue, uint32_t slot)
{
    uint64_t token = queue->board.tokens[slot];
    return token != queue->board.replies[slot].token && token != queue->last_token;
}

bool co_queue_fetch(co_queue *queue, uint32_t slot, co_queue_offer *ret_offer)
{
    uint64_t offset = BLOCK * (slot + 1);
    if (pf_file_memory_read(&queue->memory, offset, ret_offer, FIRST_READ, NULL) != SLUICE_OK ||
        ret_offer->version != VERSION || ret_offer->token != queue->board.tokens[slot] ||
        ret_offer->length > CO_QUEUE_TEXT_MAX || ret_offer->chore_size > sizeof ret_offer->text ||
        ret_offer->plan_size > sizeof ret_offer->text)
        return false;
    const size_t size = offer_size(ret_offer);
    if (size > sizeof *ret_offer)
        return false;
    if (size > FIRST_READ && pf_file_memory_read(&queue->memory, offset + FIRST_READ, (uint8_t *)ret_offer + FIRST_READ,
                                                 size - FIRST_READ, NULL) != SLUICE_OK)
        return false;
    const char *message = co_offer_message(ret_offer);
    return is_intact(ret_offer, size) && ret_offer->kind[sizeof ret_offer->kind - 1] == '\0' &&
           ret_offer->actor[ST_ACTOR_MAX - 1] == '\0' && (!message || message[ret_offer->message_size - 1] == '\0');
}

bool co_queue_is_offered(co_queue *queue, uint64_t token)
{
    bool withdrawn = true;
    return PF_SABOTAGE(queue_token_ignored) ||
           (pf_lock_is_free(queue->file, token, 1, &withdrawn, NULL) == SLUICE_OK && !withdrawn);
}

sluice_status co_queue_write_note(co_queue *queue, uint32_t slot, uint64_t token, const co_note *note,
                                  sluice_error *err)
{
    sealed_note sealed = {.token = token, .note = *note};
    sealed.check = checksum(&sealed, sizeof sealed);
    return pf_file_memory_write(&queue->memory, NOTE_AT(slot), &sealed, sizeof sealed, err);
}

void co_queue_set_reply(co_queue *queue, uint32_t slot, co_queue_reply reply)
{
    reply.check = checksum(&reply, sizeof reply);
    queue->board.replies[slot] = reply;
    queue->replied |= wake_bit(slot);
    if (queue->reply_count <= slot)
        queue->reply_count = slot + 1;
}

/* The complement of a token is never a token. */
void co_queue_defer(co_queue *queue, uint32_t slot, uint64_t token, uint64_t since)
{
    co_queue_set_reply(queue, slot, (co_queue_reply){.token = ~token, .generation = since});
}

uint64_t co_queue_deferred_since(const co_queue *queue, uint32_t slot)
{
    const co_queue_reply *note = &queue->board.replies[slot];
    return note->token == ~queue->board.tokens[slot] && co_queue_is_waiting(queue, slot) ? note->generation : 0;
}

sluice_status co_queue_resign(co_queue *queue, int64_t lease_ns, sluice_error *err)
{
    co_queue_board *board = &queue->board;
    /* Replies first: a member that has read the new round sleeps until the next. */
    if (queue->reply_count > 0)
        PF_TRY(write_board(queue, offsetof(co_queue_board, replies), queue->reply_count * sizeof(co_queue_reply), err));
    queue->reply_count = 0;
    board->round++;
    board->lease_holder = queue->id;
    board->lease_ns = lease_ns;
    PF_TRY(write_board(queue, 0, offsetof(co_queue_board, tokens), err));
    PF_TRY(co_queue_unlead(queue, err));
    /* A leader that comes back serves the others without waking them first. */
    (void)pf_file_memory_wake(&queue->memory, 0, lease_ns > 0 ? queue->replied : UINT32_MAX, INT32_MAX);
    queue->replied = 0;
    return SLUICE_OK;
}
