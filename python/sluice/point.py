"""Points in a plane, in space or on the earth (docs/guides/points.md)."""

import dataclasses
import decimal
import math
import re

_CRS = {7203: "cartesian", 9157: "cartesian-3d", 4326: "wgs-84", 4979: "wgs-84-3d"}
_POINT = re.compile(r"SRID=(\d+);POINT *(?:Z *)?\((\S+) (\S+)(?: (\S+))?\)")


def _format_number(number: float) -> str:
    """As the library writes a coordinate, since filters and SQL compare the text of a point."""
    digits = decimal.Decimal(repr(float(number) + 0.0))
    return format(digits, "f" if -6 < digits.adjusted() < 17 else "e").replace("+", "").removesuffix(".0")


@dataclasses.dataclass(frozen=True)
class Point:
    """A point, which is Cartesian unless `srid` says otherwise. On the earth, `x` is its longitude, `y` its latitude
    and `z` its height. str() is its extended well-known text. ValueError if the coordinates do not suit the SRID."""

    x: float
    y: float
    z: float | None = None
    srid: int = 0

    def __post_init__(self) -> None:
        allowed = (7203, 4326) if self.z is None else (9157, 4979)
        object.__setattr__(self, "srid", int(self.srid) or allowed[0])
        if self.srid not in allowed:
            raise ValueError(f"a point with {len(self.coordinates)} coordinates has one of the SRIDs {allowed}")
        if not all(map(math.isfinite, self.coordinates)):
            raise ValueError("the coordinates of a point must be finite")
        if self.srid == allowed[1] and abs(self.y) > 90:
            raise ValueError("a latitude must be between -90 and 90")

    @classmethod
    def wgs84(cls, longitude: float, latitude: float, height: float | None = None) -> Point:
        """A point on the earth, in degrees and metres."""
        return cls(longitude, latitude, height, 4326 if height is None else 4979)

    @classmethod
    def parse(cls, text: str) -> Point:
        """The point of a text such as `SRID=4326;POINT(12.5 55.7)`, which scans and SQL return."""
        parts = _POINT.fullmatch(text)
        if not parts:
            raise ValueError(f"{text!r} is not the text of a point")
        return cls(float(parts[2]), float(parts[3]), float(parts[4]) if parts[4] else None, int(parts[1]))

    @property
    def coordinates(self) -> tuple[float, ...]:
        """Its two or three coordinates."""
        return (self.x, self.y) if self.z is None else (self.x, self.y, self.z)

    @property
    def crs(self) -> str:
        """The name of its coordinate reference system."""
        return _CRS[self.srid]

    def __str__(self) -> str:
        numbers = " ".join(map(_format_number, self.coordinates))
        return f"SRID={self.srid};POINT{'' if self.z is None else ' Z '}({numbers})"
