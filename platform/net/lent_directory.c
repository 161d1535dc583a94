/* See platform/net/lent_directory.h. */
#include "platform/net/lent_directory.h"
#include "platform/clock.h"
#include "platform/files/confined.h"
#include "platform/net/local_socket.h"
#include <string.h>

#define PATIENCE_MS 60000 /* with a client that is stopped */

typedef struct question {
    uint64_t number;
    char name[PF_LENT_NAME_BYTES];
} question;

static sluice_status receive_answer(int socket, pf_deadline deadline, uint64_t *ret_number, int *ret_descriptor,
                                    sluice_error *err)
{
    bool ready[2] = {false, false};
    size_t got = 0;
    while (!ready[0] && !pf_deadline_passed(deadline))
        (void)pf_await_input((const int[2]){socket, -1}, -1, 1000, ready); /* there is no socket to hang up */
    if (ready[0])
        PF_TRY(pf_socket_receive(socket, ret_number, sizeof *ret_number, ret_descriptor, 1, &(uint32_t){0},
                                 &(bool){false}, &got, &(bool){false}, err));
    if (got == sizeof *ret_number && !pf_deadline_passed(deadline))
        return SLUICE_OK;
    pf_descriptor_close(ret_descriptor);
    return pf_fail(err, SLUICE_IO, "the client has left or is stopped, so the host cannot get its file");
}

sluice_status pf_lent_directory_ask(int socket, const char *name, int *ret_descriptor, sluice_error *err)
{
    const pf_deadline deadline = pf_deadline_in_ms(PATIENCE_MS);
    question asked = {.number = pf_random_u64()};
    uint64_t answered = 0;
    *ret_descriptor = -1;
    if (strlen(name) >= sizeof asked.name)
        return pf_fail(err, SLUICE_USAGE, "the name of an input file is too long");
    memcpy(asked.name, name, strlen(name));
    PF_TRY(pf_socket_send(socket, &asked, sizeof asked, NULL, 0, &(size_t){0}, err));
    do {
        pf_descriptor_close(ret_descriptor);
        PF_TRY(receive_answer(socket, deadline, &answered, ret_descriptor, err));
    } while (answered != asked.number);
    if (*ret_descriptor < 0)
        return pf_fail(err, SLUICE_USAGE, "the client could not open an input file");
    return SLUICE_OK;
}

sluice_status pf_lent_directory_answer(int socket, const char *directory, sluice_error *ret_refusal, sluice_error *err)
{
    question asked;
    pf_input *input = NULL;
    size_t got = 0;
    bool again = false;
    PF_TRY(pf_pipe_read(socket, &asked, sizeof asked, &got, &again, err));
    if (again)
        return SLUICE_OK;
    if (got != sizeof asked || asked.name[sizeof asked.name - 1] != '\0')
        return pf_fail(err, SLUICE_IO, "the host's request for a file is invalid");
    pf_error_clear(ret_refusal);
    const bool is_open = pf_input_open_below(directory, asked.name, &input, ret_refusal) == SLUICE_OK;
    const int descriptor = is_open ? pf_input_descriptor(input) : -1;
    const sluice_status status =
        pf_socket_send(socket, &asked.number, sizeof asked.number, &descriptor, is_open, &(size_t){0}, err);
    pf_input_close(input);
    return status;
}
