"""A double is printed with the first of 15, 16 and 17 correctly rounded digits that reads back equal."""

import json
import math
import random
from decimal import Decimal

from support.program import ProgramTest, main


class Digits(ProgramTest):
    def test_powers_ties_and_random_values(self) -> None:
        chance = random.Random(1)
        powers = [2.0**n for n in range(-50, 50)] + [10.0**n for n in range(-16, 17)]
        values = [math.nextafter(power, to) for power in powers for to in (0, power, math.inf)]
        values += [power * factor for power in powers for factor in (3, 5, *(-chance.random() for _ in range(20)))]
        self.done("init", "G", "--open")
        out = self.done("query", "G", "RETURN $x AS x", f"--param=x={values}", "--format=jsonl").out
        for value, printed in zip(values, json.loads(out, parse_float=Decimal)["x"], strict=True):
            texts = (f"{value:.{digits}g}" for digits in (15, 16, 17))
            self.assertEqual(printed, Decimal(next(text for text in texts if float(text) == value)))


if __name__ == "__main__":
    main()
