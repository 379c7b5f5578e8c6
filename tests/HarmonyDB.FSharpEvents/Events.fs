/// Events as programs in F# declare them.
module HarmonyDB.FSharpEvents

open System

type Colour =
    | Red
    | Green

type Payment =
    | Cash
    | Card of number: string * limit: decimal

type Line = { Sku: string; Count: int; Gift: bool }

type Order =
    { Id: Guid
      Lines: Line list
      Note: string option
      Labels: Set<string>
      Prices: Map<string, int64> }

type Paid = { Order: Guid; Payment: Payment; Colour: Colour; At: DateTime }

type Event =
    | Placed of Order
    | Cancelled of reason: string
    | Closed

let private line = { Sku = "tea"; Count = 0; Gift = false }

let private order =
    { Id = Guid.NewGuid()
      Lines = [ line; { line with Count = 2 } ]
      Note = Some "leave at the door"
      Labels = set [ for i in 9 .. -1 .. 0 -> string i ]
      Prices = Map [ for i in 9 .. -1 .. 0 -> string i, int64 i ] }

/// Each has structural equality.
let all: obj array =
    [| line
       order
       { order with Note = None; Lines = [] }
       { Order = order.Id; Payment = Cash; Colour = Green; At = DateTime.UtcNow }
       { Order = order.Id; Payment = Card("1", 2.5m); Colour = Red; At = DateTime.UnixEpoch }
       Placed order
       Cancelled "late"
       Closed |]
