"""A model's vectors as an Arrow column or as JSON, without NumPy. Only JSON imports the slow pyarrow.compute."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import array
import contextlib
import math
import struct
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pyarrow


def copy_vector(made: Any) -> Any:
    """An array.array if the vector is a buffer of floats, and otherwise a list, or whatever the model has returned."""
    if not hasattr(made, "tolist"):
        return made
    with (
        contextlib.suppress(TypeError, ValueError, BufferError),
        memoryview(made) as view,
    ):  # not every array is a buffer
        if view.ndim == 1 and view.format in ("f", "d") and not hasattr(made, "mask"):
            return array.array(view.format, view.tobytes())
    return made.tolist()


def items_of(vector: Any) -> Sequence[Any]:
    """Empty for a value that is no sequence of items."""
    return vector if isinstance(vector, (array.array, list, tuple)) else ()


def find_nonfinite(vector: Any) -> int | None:
    """The index of the first NaN or infinity."""
    if isinstance(vector, array.array):  # they have the greatest exponent, which fills an item's last byte
        exponents = vector.tobytes()[vector.itemsize - 1 :: vector.itemsize]
        if 0x7F not in exponents and 0xFF not in exponents:
            return None
    with contextlib.suppress(TypeError, ArithmeticError):  # some item is no float
        if math.isfinite(sum(items_of(vector))):
            return None
    items = enumerate(items_of(vector))
    return next((index for index, item in items if hasattr(item, "__float__") and not math.isfinite(item)), None)


def _round(number: float) -> float:
    return float(struct.unpack("<f", struct.pack("<f", number))[0])


def _is_float32(number: float) -> bool:
    """As a number, or by its shortest text, which is what a statement reads."""
    narrow = _round(number)
    shortened = (float(f"{narrow:.{digits}g}") for digits in range(1, 10))
    return number == narrow or number == next(each for each in shortened if _round(each) == narrow)


def needs_float64(vector: Any) -> bool:
    """Would a column of float32 round one of its floats?"""
    try:
        return not all(_is_float32(item) for item in items_of(vector) if isinstance(item, float))
    except OverflowError:  # that column refuses it
        return False


def _length_of(value_type: str) -> int | None:
    return int(value_type[len("vector<") : -1]) if value_type.startswith("vector<") else None


def _code_of(value_type: str) -> str:
    return "d" if value_type == "list<float64>" else "f"


def pack_vector(vector: Any, value_type: str) -> bytes | None:
    """The items for a property of type vector<N> or list<floatN>. None unless they are numbers that it can hold."""
    code = _code_of(value_type)
    if items_of(vector) is not vector or _length_of(value_type) not in (None, len(vector)):
        return None
    if isinstance(vector, array.array) and vector.typecode == code:
        return vector.tobytes()
    try:
        return struct.pack(f"<{len(vector)}{code}", *vector)
    except (struct.error, OverflowError):
        return None


def build_column(packed: Sequence[bytes | None], value_type: str) -> pyarrow.Array:
    """From the results of pack_vector. Here, None is a null."""
    import pyarrow

    length, width = _length_of(value_type), struct.calcsize(_code_of(value_type))
    item, null = pyarrow.float32() if width == 4 else pyarrow.float64(), bytes((length or 0) * width)
    valid, offsets = bytearray((len(packed) + 7) // 8), array.array("q", [0])
    for row, each in enumerate(packed):
        valid[row // 8] |= (each is not None) << row % 8
        offsets.append(offsets[-1] + len(each or null) // width)
    data = pyarrow.py_buffer(b"".join(each or null for each in packed))
    return pyarrow.Array.from_buffers(
        pyarrow.list_(item, length) if length else pyarrow.large_list(item),
        len(packed),
        [pyarrow.py_buffer(valid), *([] if length else [pyarrow.py_buffer(offsets)])],
        children=[pyarrow.Array.from_buffers(item, offsets[-1], [None, data])],
    )


def print_vectors(vectors: Sequence[Any]) -> list[str] | None:
    """The JSON of each finite vector, several times faster than by `json`. None unless all items are floats."""
    import pyarrow
    from pyarrow import compute

    given = [each for each in vectors if each is not None]
    if not all(isinstance(each, array.array) or set(map(type, items_of(each))) == {float} for each in given):
        return None
    is_narrow = all(isinstance(each, array.array) and each.typecode == "f" for each in given)
    value_type = "list<float32>" if is_narrow else "list<float64>"
    column = build_column([pack_vector(each, value_type) for each in vectors], value_type)
    items = column.values.cast(pyarrow.float64())
    # Arrow prints no ".0", which would make an integer, and has its own rule for exponents.
    size = compute.abs(items)
    is_extreme = compute.or_(compute.less(size, 1e-4), compute.greater(size, 1e9))
    differs = compute.or_(is_extreme, compute.equal(items, compute.floor(items)))
    corrected = pyarrow.array(list(map(repr, items.filter(differs).to_pylist())), pyarrow.large_string())
    texts = compute.replace_with_mask(items.cast(pyarrow.large_string()), differs, corrected)
    comma = pyarrow.scalar(",", texts.type)
    joined = compute.binary_join(pyarrow.LargeListArray.from_arrays(column.offsets, texts), comma).to_pylist()
    return ["null" if vector is None else f"[{text}]" for vector, text in zip(vectors, joined)]
