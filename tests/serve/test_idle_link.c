/* A gateway has many links to the supervisor (host/request/call.h), so one that waits for nothing holds no buffer. */
#include "tests/support/test.h"

#include "host/request/call.h"
#include "platform/net/local_socket.h"
#include <sluice/hooks.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static long blocks; /* that the library holds */

static void *allocate(void *context, size_t size, size_t alignment)
{
    void *block = NULL;
    (void)context;
    assert_int_equal(posix_memalign(&block, alignment < sizeof block ? sizeof block : alignment, size), 0);
    blocks++;
    return block;
}

static void *reallocate(void *context, void *block, size_t size)
{
    (void)context;
    return realloc(block, size);
}

static void release(void *context, void *block)
{
    (void)context;
    blocks--;
    free(block);
}

static void send_reply(int supervisor, host_framed_reply reply)
{
    sluice_error err = {0};
    pf_buffer frame = {0};
    ASSERT_OK(host_frame_put_reply(&reply, &frame, &err));
    assert_int_equal(write(supervisor, frame.data, frame.length), frame.length);
    pf_buffer_free(&frame);
}

static void the_last_frame_of_a_job_frees_the_buffer(void **state)
{
    sluice_error err = {0};
    char path[32];
    int listener = -1, supervisor = -1;
    co_call *link = NULL;
    host_framed_reply reply;
    (void)state;
    (void)snprintf(path, sizeof path, "idle-%d.sock", (int)getpid()); /* relative, since a socket's path is short */
    ASSERT_OK(pf_socket_listen(path, 0600, &listener, &err));
    ASSERT_OK(co_call_open(path, false, &link, &err));
    pf_socket_remove(path);
    ASSERT_OK(pf_socket_accept(listener, &supervisor, &(pf_peer){0}, &err));
    const long idle = blocks;

    send_reply(supervisor,
               (host_framed_reply){.kind = HOST_REPLY_OUTPUT, .bytes = (const uint8_t *)"[1]", .length = 3});
    send_reply(supervisor, (host_framed_reply){.kind = HOST_REPLY_END});
    ASSERT_OK(co_call_receive(link, &err));
    assert_true(co_call_next_frame(link, &reply));
    assert_memory_equal(reply.bytes, "[1]", 3);
    assert_true(blocks > idle);
    assert_true(co_call_next_frame(link, &reply));
    assert_int_equal(reply.kind, HOST_REPLY_END);
    assert_int_equal(blocks, idle);

    co_call_close(link);
    close(supervisor);
    close(listener);
}

int main(void)
{
    const sluice_allocator counting = {.allocate = allocate, .reallocate = reallocate, .release = release};
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_frame_of_a_job_frees_the_buffer)};
    if (sluice_set_allocator(&counting, NULL) != SLUICE_OK)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
