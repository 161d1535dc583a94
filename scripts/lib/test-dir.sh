# test-dir.sh (sourced): where tests and the quickstart put their graphs.
#
# use_test_dir sets and exports SLUICE_TEST_DIR: as given; else below the checkout's build folder when that lies on an
# admitted filesystem; else, as root, on a loop-mounted ext4 image; else below the build folder, /var/tmp or $HOME,
# whichever is first on a disk, through an overlay or not; else it says so and fails. leave_test_dir unmounts the image.
# The first build folder argument is where the image and the folder go.

test_dir_image=
test_dir_mount=
test_dir_loop=
test_dir_temporary=

admitted() { # the kind of filesystem of a folder is one that Sluice admits
  case "$(stat -f -c %T "$1")" in
    ext2/ext3 | xfs | btrfs | f2fs) return 0 ;;
    *) return 1 ;;
  esac
}

overlay_on_disk() { # as preflight decides: not volatile, and a synced file has extents (FS_IOC_FIEMAP)
  [ "$(stat -f -c %T "$1")" = overlayfs ] && ! findmnt -no OPTIONS -T "$1" | grep -qE '[,=]volatile(,|$)' || return 1
  command -v python3 >/dev/null || return 0 # a bare system, before scripts/setup: preflight has the last word
  python3 - "$1" 2>/dev/null <<'END'
import fcntl, os, struct, sys, tempfile
with tempfile.NamedTemporaryFile(dir=sys.argv[1], buffering=0) as file:
    file.write(os.urandom(4096))
    os.fsync(file)
    answer = fcntl.ioctl(file, 0xC020660B, struct.pack("QQ16x", 0, 4096))
sys.exit(struct.unpack_from("I", answer, 20) == (0,))
END
}

mount_image() {
  [ -w /dev/loop-control ] && [ "$(stat -f -c %T "$1")" != tmpfs ] || return 1 # Sluice refuses an image in memory
  test_dir_image=$(realpath "$1")/test-disk.img
  test_dir_mount=$(mktemp -d)
  rm -f "$test_dir_image"
  truncate -s 6G "$test_dir_image" && mkfs.ext4 -q -F "$test_dir_image" || return 1
  # A container may lack the device file that the kernel would give us.
  test_dir_loop=$(losetup -f) || return 1
  [ -e "$test_dir_loop" ] || mknod "$test_dir_loop" b 7 "${test_dir_loop#/dev/loop}" || return 1
  losetup "$test_dir_loop" "$test_dir_image" && mount "$test_dir_loop" "$test_dir_mount"
}

use_test_dir() {
  local build=$1 parent
  if [ -n "${SLUICE_TEST_DIR-}" ]; then
    mkdir -p "$SLUICE_TEST_DIR"
    SLUICE_TEST_DIR=$(realpath "$SLUICE_TEST_DIR")
    if ! admitted "$SLUICE_TEST_DIR" && ! overlay_on_disk "$SLUICE_TEST_DIR"; then
      echo "SLUICE_TEST_DIR is on $(stat -f -c %T "$SLUICE_TEST_DIR"): choose a directory on ext4, xfs, btrfs or f2fs." >&2
      return 1
    fi
  elif admitted "$build"; then
    SLUICE_TEST_DIR=$(realpath "$build")/test-dir
    mkdir -p "$SLUICE_TEST_DIR"
    # Spreads the tests over block groups. To create a file, ext4 without a journal first passes over every inode that
    # was recently freed in its group. Other filesystems refuse the attribute, and do not need it.
    chattr +T "$SLUICE_TEST_DIR" 2>/dev/null || true
  elif [ "$(id -u)" = 0 ] && mount_image "$build" 2>/dev/null; then
    SLUICE_TEST_DIR=$test_dir_mount
  else
    leave_test_dir
    for parent in "$build" /var/tmp "${HOME-/}"; do
      if [ -w "$parent" ] && { admitted "$parent" || overlay_on_disk "$parent"; }; then
        test_dir_temporary=$(mktemp -d "$(realpath "$parent")/sluice-XXXXXX")
        chmod 755 "$test_dir_temporary" # some tests act as another user
        export SLUICE_TEST_DIR=$test_dir_temporary
        return
      fi
    done
    echo "The checkout is on a filesystem that Sluice does not admit ($(stat -f -c %T "$build")): set SLUICE_TEST_DIR to a folder" \
      "on ext4, xfs, btrfs or f2fs (in a container: a volume), or run this as root where loop devices can be mounted." >&2
    return 1
  fi
  export SLUICE_TEST_DIR
}

leave_test_dir() {
  [ -z "$test_dir_temporary" ] || rm -rf "$test_dir_temporary"
  if [ -n "$test_dir_mount" ]; then
    umount "$test_dir_mount" 2>/dev/null || true
    [ -z "$test_dir_loop" ] || losetup -d "$test_dir_loop" 2>/dev/null || true
    rmdir "$test_dir_mount" 2>/dev/null || true
    rm -f "$test_dir_image"
    test_dir_mount=
  fi
}
