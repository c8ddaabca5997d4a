"""Writes what hyparquet-writer cannot: pages of version 1, and a dictionary that is given up when it is full.

Run it with pyarrow 18, which still cuts pages within a list if there is no index,
and with pyarrow 10, which miscounts the rows of lists in pages of version 2.
"""

from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

rows = range(400)
table = pa.table(
    {
        "text": [None if i % 31 == 30 else f"Goose {i:03} flies south." for i in rows],
        # Row 255 ends the first batch that skein reads, and spans several pages.
        "ids": [None if i % 19 == 0 else list(range(i % 23)) * (999 if i == 255 else 1) for i in rows],
    }
)
files: dict[str, dict[str, dict[str, object]]] = {
    "18": {"plain": {}, "indexed": {"write_page_index": True}},
    "10": {"miscounted": {"data_page_version": "2.0"}},
}
for name, options in files[pa.__version__.split(".")[0]].items():
    pq.write_table(
        table,
        Path(__file__).with_name(f"{name}.parquet"),
        compression="none",
        data_page_size=400,
        dictionary_pagesize_limit=1000,
        row_group_size=300,
        write_batch_size=20,
        **options,
    )
