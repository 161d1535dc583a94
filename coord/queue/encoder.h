/*
 * A member's side of encoded plans (coord/stages/encoded_plan.h): when it makes one, and for which schema.
 *
 * Encoding halves the leader's time for planning a guest, and the members do it in parallel. But the total work grows.
 * A leader therefore asks for it only if it has a stream of guests, and enough processors.
 */
#ifndef COORD_QUEUE_ENCODER_H
#define COORD_QUEUE_ENCODER_H

#include "coord/stages/run.h"

typedef enum co_encoding_advice { /* of a reply, for the member's next offers */
                                  CO_ENCODING_UNWANTED,
                                  CO_ENCODING_WANTED,
                                  CO_ENCODING_REFUTED, /* this one's plan was of no use, so the next few need none */
                                  CO_ENCODING_OUTDATED /* it is wanted for another schema */
} co_encoding_advice;

typedef struct co_encoder { /* kept with the handle; it starts zeroed */
    unsigned processors;    /* 0: not counted yet */
    bool is_wanted;
    uint32_t pause;    /* offers that go without a plan, after one whose plan failed or was refuted */
    uint32_t failures; /* of plans, in a row */
    st_view *empty;    /* with the schema, as last seen; NULL: it has to be read */
    pf_arena arena;
    pf_buffer plan; /* of the current offer; empty: none */
} co_encoder;

/* Sets the encoder's plan. A failure only leaves it empty, since the leader then plans the text and meets any fault itself. */
void co_encoder_encode(co_encoder *encoder, const co_run *run);
void co_encoder_advise(co_encoder *encoder, co_encoding_advice advice);
void co_encoder_free(co_encoder *encoder); /* its insides; it is then zeroed */
/* Should this handle ask for plans, as the leader of a stream of so many guests? */
bool co_encoding_pays(co_encoder *encoder, uint32_t guests);

#endif
