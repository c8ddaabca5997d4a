"""Scores two models' answers with scikit-learn, sacreBLEU and SciPy: python scores.py JSON"""

import json
import sys

from sacrebleu.metrics.chrf import CHRF
from scipy.stats import binomtest, ttest_rel
from sklearn.metrics import accuracy_score, f1_score


def scored(metric: str, expected: list[str], answers: list[list[str]]) -> list[float]:
    """The first model's two scores, the interval of its difference from the second, and the sign test."""
    if metric == "labels":
        own, other = ([float(a == b) for a, b in zip(side, expected, strict=True)] for side in answers)
        macro = f1_score(expected, answers[0], labels=sorted(set(expected)), average="macro")
        scores = [accuracy_score(expected, answers[0]), macro]
    else:
        chrf = CHRF()
        pairs = (zip(side, expected, strict=True) for side in answers)
        own, other = ([chrf.sentence_score(a, [b]).score / 100 for a, b in side] for side in pairs)
        scores = [sum(own) / len(own), chrf.corpus_score(answers[0], [expected]).score / 100]
    low, high = ttest_rel(own, other).confidence_interval()
    gains = [a > b for a, b in zip(own, other, strict=True) if abs(a - b) > 1e-12]
    return [*scores, max(-1, low), min(1, high), binomtest(sum(gains), len(gains)).pvalue]


print(json.dumps([scored(**case) for case in json.loads(sys.argv[1])]))
