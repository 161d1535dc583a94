"""Nodes with the default captions that both the explorer and a notebook must give them."""

SCHEMA = {"open": True, "nodes": {
    "Port": {"key": "id", "properties": {"id": "int64", "city": "string?"},
             "indexes": {"words": {"kind": "text", "on": ["city"]}}},
    "Thing": {"key": "id", "properties": {"id": "string"}}}}
CAPTIONS = {
    "WLG": "id: '1', city: 'Wellington', code: 'WLG', desc: 'An airport'",
    "Ann Lee": "id: '2', firstName: 'Ann', lastName: 'Lee', title: 'Manager'",
    "Acme": "id: 'AC', address: 'Main Street', companyName: 'Acme'",
    "East": "id: '3', area: 'wide', regionDescription: 'East'",
    "slug": "id: 'slug', desc: 'A readable key comes first'",
    "words": "id: '123e4567-e89b-12d3-a456-426614174000', born: '1999-01-01', remark: 'words'",
    "4": "id: '4', name: '', born: '1999-01-01'",
}


def create_captioned() -> str:
    return "".join(f" CREATE (:Thing {{nth: {i}, {each}}})" for i, each in enumerate(CAPTIONS.values()))
