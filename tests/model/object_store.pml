/*
 * A graph on an object store: ROOT, two writers, and collectors (docs/internals/object-store.md).
 *
 * Sets of objects are bit masks. At first main has an expirable generation (OLD) and a head (HEAD), and the branch
 * "side" has a head of its own (SIDE). A swap is sent, and lands at any later time unless ROOT has moved by then. Any
 * process may stall for ever, which covers a crash, and gc may evict any lease, which covers a wrong clock.
 * DEFECT, from the environment, removes one rule.
 */
#define UPLOAD_BEFORE_LEASE   1
#define LEASE_UNCHECKED       2
#define LEASE_TAKEN_AGAIN     3
#define SOURCE_UNCHECKED      4
#define TARGET_UNCHECKED      5
#define COMMIT_NOT_LOOKED_UP  6
#define SILENCE_IS_FAILURE    7
#define LISTED_AFTER_MARKING  8
#define LEASES_NOT_MARKED     9
#define ONLY_MAIN_MARKED      10
#define PINS_IGNORED          11
#define EXPIRED_PIN_RECORDED  12
#define PINNED_BRANCH_REMOVED 13

/* Unless SYMMETRIC is set, the second writer only loads into main or deletes the other branch. */
#define DOES_ALL(w) (w == 0 || SYMMETRIC)

#define OLD  (1 << 0)
#define HEAD (1 << 1)
#define SIDE (1 << 2)
#define UPLOAD(w) (1 << (3 + w))

mtype = { load_main, load_side, revert, merge, fork_old, delete_side, committed, failed };

byte defect;
byte store = OLD | HEAD | SIDE;

/* ROOT. A deleted branch keeps its files until gc removes it. */
byte head[2], history[2];
bool side_named = true;
byte leases, pins[2];

mtype operation[2], answer[2];
byte source[2]; /* what a writer has read, and names again */
bool in_flight[2];
byte commits[2];

#define RETAINED (head[0] | history[0] | head[1] | history[1])
#define PINNED   (pins[0] | pins[1])
#define UPLOADS(w) (operation[w] != fork_old && operation[w] != delete_side)

inline root_moved()
{
    in_flight[0] = false;
    in_flight[1] = false;
    assert(((RETAINED | PINNED) & ~store) == 0)
}

inline drop_lease(w)
{
    leases = leases & ~UPLOAD(w);
    pins[w] = 0
}

inline take_lease(w)
{
    d_step {
        leases = leases | UPLOAD(w);
        pins[w] = ((source[w] & ~RETAINED) == 0 || defect == EXPIRED_PIN_RECORDED -> source[w] : 0);
        root_moved()
    }
}

inline advance(branch, objects)
{
    history[branch] = history[branch] | head[branch];
    head[branch] = objects
}

/* The server. ROOT is still the one that the sender checked, or the swap would not be in flight. */
proctype network(byte w)
{
end:
    do
    :: d_step {
        in_flight[w];
        if
        :: operation[w] == load_main -> advance(0, head[0] | UPLOAD(w))
        :: operation[w] == load_side -> assert(side_named); advance(1, head[1] | UPLOAD(w))
        :: operation[w] == revert -> advance(0, source[w] | UPLOAD(w))
        :: operation[w] == merge -> advance(0, head[0] | source[w] | UPLOAD(w))
        :: operation[w] == fork_old -> advance(1, source[w]); side_named = true
        :: operation[w] == delete_side -> side_named = false
        fi;
        drop_lease(w);
        commits[w]++;
        assert(commits[w] == 1 && answer[w] != failed);
        root_moved()
    }
    od
}

proctype writer(byte w)
{
    byte sends;
    atomic {
        if
        :: operation[w] = load_main
        :: DOES_ALL(w) && side_named -> operation[w] = load_side
        :: DOES_ALL(w) && (history[0] & OLD) -> operation[w] = revert; source[w] = OLD
        :: DOES_ALL(w) && side_named -> operation[w] = merge; source[w] = head[1]
        :: DOES_ALL(w) && (history[0] & OLD) -> operation[w] = fork_old; source[w] = OLD
        :: operation[w] = delete_side
        fi
    };
    if
    :: UPLOADS(w) && defect == UPLOAD_BEFORE_LEASE -> store = store | UPLOAD(w); take_lease(w)
    :: UPLOADS(w) && defect != UPLOAD_BEFORE_LEASE -> take_lease(w); store = store | UPLOAD(w)
    :: else
    fi;
read_root:
    if
    :: defect == LEASE_TAKEN_AGAIN && UPLOADS(w) && !commits[w] -> take_lease(w)
    :: else
    fi;
    atomic {
        if
        :: commits[w] && defect != COMMIT_NOT_LOOKED_UP -> answer[w] = committed; goto done
        :: else
        fi;
        if
        :: sends == 2 ||
           (UPLOADS(w) && !(leases & UPLOAD(w)) && defect != LEASE_UNCHECKED) ||
           ((source[w] & ~RETAINED) && defect != SOURCE_UNCHECKED) ||
           (operation[w] == load_side && !side_named && defect != TARGET_UNCHECKED) ->
            assert(!commits[w]);
            answer[w] = failed;
            goto done
        :: else -> sends++; in_flight[w] = true
        fi
    };
    if
    :: !in_flight[w] -> goto read_root /* ROOT has moved, by this swap or another */
    :: in_flight[w] -> /* no reply: the outcome is reported as unknown */
        answer[w] = (defect == SILENCE_IS_FAILURE -> failed : 0)
    fi;
done:
    atomic {
        sends = 0;
        if :: leases & UPLOAD(w) -> drop_lease(w); root_moved() :: else fi
    }
}

/* A second collector finds nothing to evict or expire, which keeps the number of states down. */
proctype collector(bool expires)
{
    byte garbage, kept;
    garbage = store; /* the listing */
    if
    :: atomic {
        expires;
        if :: drop_lease(0) :: skip fi;
        if :: drop_lease(1) :: skip fi;
        if
        :: kept = (defect == PINS_IGNORED -> 0 : PINNED);
           history[0] = history[0] & kept;
           history[1] = history[1] & kept
        :: skip
        fi;
        if
        :: !side_named && (((head[1] | history[1]) & PINNED) == 0 || defect == PINNED_BRANCH_REMOVED) ->
            head[1] = 0;
            history[1] = 0
        :: else
        fi;
        kept = 0;
        root_moved()
    }
    :: !expires
    fi;
    d_step { /* marks from one ROOT */
        kept = (defect == ONLY_MAIN_MARKED -> head[0] | history[0] : RETAINED);
        kept = kept | (defect == LEASES_NOT_MARKED -> 0 : leases);
        garbage = (defect == LISTED_AFTER_MARKING -> 255 : garbage) & ~kept;
        kept = 0
    };
    d_step { /* the DELETEs may arrive at any time */
        store = store & ~garbage;
        garbage = 0;
        assert(((RETAINED | PINNED) & ~store) == 0)
    }
}

init
{
    byte i;
    atomic {
        c_code { now.defect = atoi(getenv("DEFECT")); };
        head[0] = HEAD;
        history[0] = OLD;
        head[1] = SIDE;
        for (i : 0 .. 1) { run writer(i); run network(i) };
        for (i : 1 .. COLLECTORS) { run collector(i == 1) }
    }
}
